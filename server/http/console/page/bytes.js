// Keys and values are bytes, and people read and type text. This module converts without loss.

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true});
// Control characters, and those that are invisible or reorder their neighbours.
const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;
const CHARACTER = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^\x20-\x5b\x5d-\x7e]/g;

/** @param {Uint8Array} array @returns {Bytes} */
export function fromArray(array) {
  let bytes = '';
  for (let at = 0; at < array.length; at += 8192) bytes += String.fromCharCode(...array.subarray(at, at + 8192));
  return bytes;
}

/** @param {Bytes} bytes */
export const toArray = (bytes) => Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));

/** @param {string} text @returns {Bytes} */
export const fromText = (text) => fromArray(encoder.encode(text));

/**
 * Returns null unless the bytes are UTF-8.
 * @param {Bytes} bytes
 */
function decode(bytes) {
  try {
    return decoder.decode(toArray(bytes));
  } catch {
    return null;
  }
}

/**
 * The text, if a text area can show it and give it back unchanged; else null.
 * @param {Bytes} bytes
 */
export function plainText(bytes) {
  const text = decode(bytes);
  return text === null || HIDDEN.test(text.replace(/[\n\t]/g, '')) ? null : text;
}

/**
 * Writes a backslash as `\\`, and each byte that is not visible text as `\xNN`.
 * @param {Bytes} bytes
 */
export function escaped(bytes) {
  return bytes.replace(CHARACTER, (character) => {
    if (character === '\\') return '\\\\';
    const text = decode(character);
    if (text !== null && !HIDDEN.test(text)) return text;
    return [...character].map((byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`).join('');
  });
}

/**
 * The inverse of `escaped`. A glob pattern keeps its `\\`.
 * @param {string} text
 * @returns {Bytes}
 */
export function unescaped(text, isPattern = false) {
  return fromText(text).replace(/\\\\|\\x([0-9a-fA-F]{2})/g, (match, hex) => {
    if (hex) return String.fromCharCode(parseInt(hex, 16));
    return isPattern ? match : '\\';
  });
}

/**
 * For reading only.
 * @param {Bytes} bytes
 */
export const readable = (bytes) => plainText(bytes) ?? escaped(bytes);

/**
 * The same JSON, with each character that is not visible text as `\uNNNN`.
 * @param {Bytes} json Without white space between its tokens.
 * @returns {Bytes}
 */
export function visibleJson(json) {
  return json.replace(CHARACTER, (character) => {
    const text = decode(character);
    if (text === null || !HIDDEN.test(text)) return character;
    return text.split('').map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`).join('');
  });
}
