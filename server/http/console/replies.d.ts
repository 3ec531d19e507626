// The parts of the server's replies that the console reads. docs/reference/commands.md describes them.

/** One character for each byte. Only bytes.js turns it into text. */
type Bytes = string;

interface Finding { code: string; severity: string; text: Bytes; remedy: Bytes }

interface ClusterNode {
  id: string; name: Bytes; host: Bytes | null; hostname: Bytes | null; 'http-port': number | null; zone: Bytes | null; version: Bytes | null;
  health: string; membership: string; unfit: string | null;
  'last-heard-ms': number | null; 'uptime-s': number | null; 'memory-bytes': number | null;
  'data-bytes': number | null; 'data-limit-bytes': number | null; 'disk-free-bytes': number | null;
  clients: number | null; 'commands-per-second': number | null; leaders: number; replicas: number;
  'event-loop-busy-percent': number | null; 'io-threads': number | null; 'io-threads-busy-percent': number | null;
}

interface Replica { node: number; state: string; lag: number | null }

interface Partition {
  id: number; slots: [number, number][]; state: string; leader: number | null; term: number;
  keys: number | null; bytes: number | null; replicas: Replica[]; moving: number;
  'slot-move': { kind: string; from: number; to: number; slots: number } | null;
}

interface Status {
  verdict: string; summary: Bytes; 'time-ms': number; findings: Finding[];
  cluster: {
    mode: string; view: string | null; 'protocol-version': number;
    self: number; 'http-tls': number; 'replication-factor': number; partitions: number; keys: number; 'data-bytes': number;
    rebalancing: { active: number; 'replicas-to-move': number; 'slot-moves': number; waiting: Bytes | null };
    standby: { state: string; 'until-ms': number } | null;
    'continuous-backups': { name: string; 'until-ms': number }[];
    'last-backup': { 'time-ms': number; bytes: number } | null;
  };
  nodes: ClusterNode[]; partitions: Partition[];
}

interface Sample {
  'time-ms': number; commands: number; hits: number; misses: number; evictions: number;
  'p50-ns': number | null; 'p99-ns': number | null; 'memory-bytes': number; 'data-bytes': number;
  'data-limit-bytes': number | null; clients: number;
}

interface ClusterEvent { 'time-ms': number; kind: string; severity: string; text: Bytes }
interface ReportedKey { key: Bytes; db: number; bytes: number; share: number; 'per-second': number }
interface Prefix { prefix: Bytes; hits: number; misses: number; keys: number; bytes: number }
interface CompressionReport { compression: number; prefixes: { prefix: Bytes; 'plain-bytes': number; 'compressed-bytes': number }[] }
interface SpanningCost { 'per-second': number; 'mean-steps': number; 'mean-ms': number; share: number }
interface Spanning {
  together?: { pattern: Bytes; state: string }[];
  'missing-nodes': Bytes[]; scripts: (SpanningCost & { script: Bytes })[]; prefixes: (SpanningCost & { prefix: Bytes })[];
}
interface Report { complete: number; 'missing-nodes': Bytes[] }
interface Survey { 'total-keys': number; 'sampled-keys': number }
type Points<Ratio extends string> = (Record<Ratio, number> & { size: number; bytes: number })[];
type Curve<Ratio extends string> = Report & Record<Ratio, number> & {
  curve: Points<Ratio>; limit: { setting: string; 'may-begin-compressing': number; curve: Points<Ratio> } | null;
};

type IndexField = { identifier: Bytes; attribute: Bytes; type: string; flags: string[] } & Record<string, unknown>;
interface IndexInfo {
  index_definition: { key_type: string; prefixes: Bytes[]; filter?: Bytes }; attributes: IndexField[];
  num_docs: number; hash_indexing_failures: number; indexing: number; percent_indexed: number;
  total_index_memory_sz_mb: number; pending_keys: number; unlinked_vectors: number;
  'Index Errors': Record<'last indexing error' | 'last indexing error key' | 'background indexing status', Bytes>;
}
interface Hit { id: Bytes; score: number; extra_attributes?: Record<Bytes, Bytes | null> }

/** The fields of INFO by their names. */
type Info = Record<string, string>;

interface SlowCommand {
  node: Bytes; 'time-ms': number; 'duration-us': number; args: Bytes[]; client: Bytes; 'client-name': Bytes; user: Bytes | null;
}

type Rates = Record<`${'commands' | 'usec' | 'input-bytes' | 'output-bytes' | 'errors'}-per-second`, number>;
type Client = Rates & Record<'node' | 'id' | 'addr' | 'name' | 'user' | 'cmd' | 'db' | 'age' | 'idle' | 'tot-mem', Bytes>;
type UserLoad = Rates & Record<'connections' | 'closed-connections' | 'commands' | 'usec' | 'errors', number> & { user: Bytes | null };

interface AuditEntry {
  'time-ms': number; 'last-time-ms': number; count: number; db: number; command: Bytes; outcome: Bytes;
  node: Bytes | null; user: Bytes | null; client: Bytes | null; 'client-name': Bytes | null;
}

interface DescribedSetting { name: string; topic: Bytes; help: Bytes; shared: number; values: Record<Bytes, Bytes> }
interface KeyspaceStep { cursor: string; progress: number; keys: number; prefixes?: [Bytes, number][]; names?: Bytes[] }

interface CommandArgument { name: string; type: string; token?: string; flags?: string[]; arguments?: CommandArgument[] }
interface CommandDoc { summary?: string; arguments?: CommandArgument[]; subcommands?: Record<string, CommandDoc> }

/** Chart.js, which the page loads as a classic script. Debian's package has no type declarations. */
declare class Chart {
  constructor(canvas: HTMLCanvasElement, config: object);
  data: { datasets: object[] };
  options: object;
  update(): void;
  destroy(): void;
}
