// Line charts in the colours of the current theme.
import {h} from './dom.js';
import {percent} from './format.js';

/** @typedef {{label: string, points: {x: number, y: number | null}[], dashed?: boolean, dots?: boolean}} Series */
/** @typedef {{format: (x: number) => string, ticks: number[], min: number, max: number, title: (x: number) => string}} Axis */

/**
 * A point without neighbours is on no line, so it needs a dot.
 * @param {Series['points']} points
 * @param {number} at
 */
const isAlone = (points, at) => [at - 1, at + 1].every((other) => (points[other]?.y ?? null) === null);

export class LineChart {
  /** @param {string} title @param {import('./format.js').Format} format @param {{max?: number, binary?: boolean}} scale */
  constructor(title, format, scale = {}) {
    const canvas = h('canvas', {role: 'img', 'aria-label': `Chart: ${title}`});
    this.element = h('div', 'chart', canvas);
    this.format = format;
    this.scale = scale;
    this.chart = new Chart(canvas, {type: 'line', data: {datasets: []}, options: {maintainAspectRatio: false, animation: false}});
  }

  /** @param {Series[]} series @param {Axis} axis */
  draw(series, axis) {
    const style = getComputedStyle(document.documentElement);
    const colour = (/** @type {string} */ name) => style.getPropertyValue(`--${name}`).trim();
    const font = {family: colour('sans'), size: 11};
    const top = series.flatMap((each) => each.points).reduce((most, point) => Math.max(most, point.y ?? 0), 1);
    this.chart.data.datasets = series.map((each, i) => ({
      label: each.label, data: each.points, borderColor: colour(`series-${i}`), backgroundColor: `${colour(`series-${i}`)}22`,
      fill: i === 0, clip: false, borderWidth: 1.75, borderDash: each.dashed ? [4, 4] : [],
      pointRadius: each.points.map((_, at) => each.dots || isAlone(each.points, at) ? 3 : 0),
    }));
    this.chart.options = {
      maintainAspectRatio: false, animation: false, locale: 'en-US', interaction: {mode: 'index', intersect: false},
      scales: {
        x: {
          type: 'linear', min: axis.min, max: axis.max, grid: {display: false, borderColor: colour('line')},
          afterBuildTicks: (/** @type {{ticks: object[]}} */ scale) => scale.ticks = axis.ticks.map((value) => ({value})),
          ticks: {color: colour('muted'), font, maxRotation: 0, callback: axis.format},
        },
        y: {
          min: 0, max: this.scale.max, suggestedMax: this.format === percent ? 0.1 : 4,
          grid: {color: colour('line'), drawBorder: false, drawTicks: false},
          ticks: {
            color: colour('muted'), font, padding: 8, maxTicksLimit: 6, precision: this.format === percent ? undefined : 0, callback: this.format,
            stepSize: this.scale.binary ? 2 ** Math.ceil(Math.log2(Math.max(4, top) / 4)) : undefined,
          },
        },
      },
      plugins: {
        legend: {display: false},
        tooltip: {
          callbacks: {
            title: (/** @type {{parsed: {x: number}}[]} */ items) => axis.title(items[0].parsed.x),
            label: (/** @type {{dataset: {label: string}, parsed: {y: number}}} */ item) =>
              ` ${item.dataset.label}: ${this.format(item.parsed.y)}`,
          },
        },
      },
    };
    this.chart.update();
  }

  close() {
    this.chart.destroy();
  }
}
