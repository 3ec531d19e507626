// Leases and tags of LoomCache on node-redis or ioredis. Copy this file into your project.
//
//   const cache = new Cache(client);  // A connected client, for one server or for a cluster.
//   const user = await cache.getOrCompute("user:7", 60, ["users"], () => loadUser(7));
//   const users = await cache.getOrComputeMany(["user:7", "user:8"], 60, ["users"], loadUsers);
//   await cache.invalidate("users");
//
// All times in the interface are in seconds. See docs/cache/stampedes.md.
// @ts-check

const RETRY_PAUSE_MS = 50;
const FIRST_ATTEMPT_MS = 1000;
const WAIT_SLICE_MS = 5000;
const WAITING_CONNECTIONS_MAX = 16;
const TAGS_MAX = 64;
const TAG_BYTES_MAX = 256;

/** @typedef {{value: string | null, token: string | null}} Reply */
/**
 * @template T
 * @typedef {Map<string, T> | Record<string, T>} Values
 */
/** @typedef {(keys: string[]) => Values<any> | Promise<Values<any>>} Compute */
/**
 * One key of a call.
 *
 * @typedef {object} Entry
 * @property {string} key
 * @property {string} name The key on the server.
 * @property {string[]} read Its CACHE.GET.
 * @property {string[]} setOptions
 * @property {"pending" | "missing" | "done"} state This caller must compute the missing keys.
 * @property {string | null} token Of the lease, while this caller holds it.
 * @property {any} [value]
 */
/** @typedef {{stringify(value: any): string, parse(text: string): any}} Serializer */

/** Another caller has been computing the value for longer than the timeout. */
export class WaitTimeout extends Error {}

export class Cache {
  #link;
  #leaseMs;
  #timeoutMs;
  #serializer;
  /** @type {Map<string, Promise<unknown>>} */
  #waits = new Map();

  /**
   * @param {object} client Its options must name the database, because waits use copies of it.
   * @param {object} [options]
   * @param {number} [options.lease] How long other callers wait for a process that has died.
   * @param {number} [options.timeout] Limits the wait for another caller's value, and the retries in a failover.
   * @param {Serializer} [options.serializer]
   */
  constructor(client, options = {}) {
    const { lease = 10, timeout = 30, serializer = JSON } = options;
    this.#link = linkTo(client);
    this.#leaseMs = milliseconds("lease", lease);
    this.#timeoutMs = milliseconds("timeout", timeout);
    this.#serializer = serializer;
  }

  /**
   * Returns the key's value. On a miss, one caller among all clients runs `compute` and stores its result.
   * A result that a write or an invalidation has overtaken is returned to its caller, but not stored.
   * Neither is one that a full server refuses.
   *
   * @template T
   * @param {string} key
   * @param {number | null} ttl With null the value does not expire.
   * @param {string[]} tags
   * @param {() => T | Promise<T>} compute
   * @param {object} [options]
   * @param {number} [options.stale] For this long after its expiry, other callers get the old value instead of waiting.
   * @param {number} [options.early] This long before its expiry, one caller refreshes the value.
   * @param {boolean} [options.acceptStale]
   * @returns {Promise<T>}
   */
  async getOrCompute(key, ttl, tags, compute, options = {}) {
    const computeOne = async () => new Map([[key, await compute()]]);
    return /** @type {T} */ ((await this.getOrComputeMany([key], ttl, tags, computeOne, options)).get(key));
  }

  /**
   * Returns the values by key, in the order of `keys`. It sends all reads before it awaits a reply.
   * What `getOrCompute` promises holds for each key.
   *
   * @template T
   * @param {string[]} keys
   * @param {number | null} ttl
   * @param {string[] | ((key: string) => string[])} tags Those of all keys, or a function of a key.
   * @param {(keys: string[]) => Values<T> | Promise<Values<T>>} compute Gets the keys that this caller must compute,
   *   and returns a value for each of them. It runs again for keys whose leases other callers give up.
   * @param {{stale?: number, early?: number, acceptStale?: boolean}} [options] As for `getOrCompute`.
   * @returns {Promise<Map<string, T>>}
   */
  async getOrComputeMany(keys, ttl, tags, compute, options = {}) {
    if (!Array.isArray(keys)) throw new TypeError("keys must be an array of strings");
    for (const key of keys) checkArguments("key", key, options);
    const { stale = 0, early = 0, acceptStale = true } = options;
    const readOptions = [...timeOption("EARLY", early), ...(acceptStale ? [] : ["NOSTALE"])];
    const common = typeof tags === "function" ? [] : storeOptions(ttl, stale, tags);
    /** @type {Entry[]} */
    const entries = [...new Set(keys)].map((key) => ({
      key,
      name: this.#link.prefix + key,
      read: ["CACHE.GET", this.#link.prefix + key, "LEASE", String(this.#leaseMs), ...readOptions],
      setOptions: typeof tags === "function" ? storeOptions(ttl, stale, tags(key)) : common,
      state: "pending",
      token: null,
    }));
    const renewal = setInterval(() => entries.forEach((entry) => this.#renew(entry)), this.#leaseMs / 4);
    try {
      await this.#fetch(entries, compute);
    } catch (error) {
      await Promise.all(entries.map((entry) => this.#release(entry.name, entry.token)));
      throw error;
    } finally {
      clearInterval(renewal);
    }
    return new Map(entries.map(({ key, value }) => [key, value]));
  }

  /**
   * Deletes the keys with this tag, or marks them stale for `stale` seconds. Returns their number.
   * After a failover the number may be too low, because an interrupted attempt does not count.
   *
   * @param {string} tag
   * @param {{stale?: number}} [options]
   * @returns {Promise<number>}
   */
  async invalidate(tag, options = {}) {
    checkArguments("tag", tag, options);
    const command = ["CACHE.INVALIDATE", tag, ...timeOption("STALE", options.stale ?? 0)];
    return Number(await this.#retry(this.#deadline(), () => within(this.#timeoutMs, this.#link.sendToAny(command))));
  }

  #deadline() {
    return Date.now() + this.#timeoutMs;
  }

  /**
   * Repeats an attempt during a failover, which is safe for all commands of this class.
   *
   * @param {number} deadline
   * @param {(failures: number) => Promise<unknown>} attempt
   */
  async #retry(deadline, attempt) {
    for (let failures = 0; ; ++failures) {
      try {
        return await attempt(failures);
      } catch (error) {
        if (!isTransient(error) || this.#link.isClosed() || Date.now() >= deadline) throw error;
      }
      await pause();
    }
  }

  /**
   * The libraries queue the commands for a dead node, so a slow attempt is repeated. The first reply counts.
   *
   * @param {string[]} command Its first argument is the key.
   * @param {number} deadline
   * @param {(reply: unknown) => void} [onUnused] Gets the other replies.
   */
  async #call(command, deadline, onUnused = ignore) {
    /** @type {((reply: unknown) => void) | null} */
    let answer = null;
    const first = new Promise((resolve) => (answer = resolve));
    const onReply = (/** @type {unknown} */ reply) => {
      (answer ?? onUnused)(reply);
      answer = null;
      return first;
    };
    try {
      return await this.#retry(deadline, (failures) => {
        if (answer === null) return first;
        const limitMs = Math.max(FIRST_ATTEMPT_MS, Math.min(FIRST_ATTEMPT_MS * (failures + 1), deadline - Date.now()));
        return within(limitMs, Promise.race([first, this.#link.send(command, failures > 0).then(onReply)]));
      });
    } finally {
      answer = null;
    }
  }

  /**
   * If the release fails, the lease lapses.
   *
   * @param {string} key
   * @param {string | null} token
   */
  async #release(key, token) {
    if (token !== null) await this.#call(["CACHE.RENEW", key, token, "0"], 0).catch(ignore);
  }

  /** @param {Entry} entry */
  #renew({ name, token }) {
    if (token === null) return;
    this.#call(["CACHE.RENEW", name, token, String(this.#leaseMs)], Date.now() + this.#leaseMs).catch(ignore);
  }

  /**
   * Gives each entry its value. All leases end before the next wait, so two callers never wait for each other.
   *
   * @param {Entry[]} entries
   * @param {Compute} compute
   */
  async #fetch(entries, compute) {
    const having = (/** @type {Entry["state"]} */ state) => entries.filter((entry) => entry.state === state);
    let deadline = this.#deadline();
    for (;;) {
      await settleAll(having("pending").map((entry) => this.#read(entry, deadline)));
      const missing = having("missing");
      if (missing.length > 0) {
        const began = Date.now();
        await this.#compute(missing, compute);
        deadline += Date.now() - began;
      }
      // It waits for the first key only. Keys that one caller computes together also arrive together.
      const [first] = having("pending");
      if (first === undefined) return;
      if (Date.now() >= deadline) throw new WaitTimeout(`another caller is still computing ${first.name}`);
      const waitMs = Math.max(1, Math.min(WAIT_SLICE_MS, deadline - Date.now()));
      first.token = await this.#wait(first.name, first.read, waitMs);
      if (first.token !== null) first.state = "missing";
    }
  }

  /**
   * The entry stays pending while another caller computes it.
   *
   * @param {Entry} entry
   * @param {number} deadline
   */
  async #read(entry, deadline) {
    const releaseUnused = (/** @type {unknown} */ unused) => this.#release(entry.name, parseReply(unused).token);
    try {
      const { value, token } = parseReply(await this.#call(entry.read, deadline, releaseUnused));
      if (token !== null) Object.assign(entry, { state: "missing", token });
      else if (value !== null) Object.assign(entry, { state: "done", value: this.#serializer.parse(value) });
    } catch (error) {
      if (!isFull(error)) throw error;
      entry.state = "missing"; // The server has no memory for a lease.
    }
  }

  /**
   * @param {Entry[]} entries
   * @param {Compute} compute
   */
  async #compute(entries, compute) {
    const results = await compute(entries.map(({ key }) => key));
    const values = results instanceof Map ? results : new Map(Object.entries(results ?? {}));
    const stores = entries.flatMap((entry) => {
      if (!values.has(entry.key)) throw new TypeError(`the function returned no value for ${entry.key}`);
      Object.assign(entry, { state: "done", value: values.get(entry.key) });
      if (entry.token === null) return [];
      const text = this.#serializer.stringify(entry.value);
      if (typeof text !== "string") throw new TypeError(`the value of ${entry.key} cannot be serialized`);
      return [{ entry, command: ["CACHE.SET", entry.name, text, "LEASE", entry.token, ...entry.setOptions] }];
    });
    await settleAll(stores.map(({ entry, command }) => this.#store(entry, command)));
  }

  /**
   * @param {Entry} entry
   * @param {string[]} command
   */
  async #store(entry, command) {
    await this.#call(command, this.#deadline()).catch(async (error) => {
      if (isFull(error)) await this.#release(entry.name, entry.token);
      else if (!isTransient(error)) throw error; // The value is good even if the cache is unreachable.
    });
    entry.token = null;
  }

  /**
   * Returns the token if the lease passes to this caller. One caller for each key waits on the server. The others ask
   * again afterwards, because a shared reply could predate an invalidation that they have seen.
   *
   * @param {string} key
   * @param {string[]} command
   * @param {number} waitMs
   */
  async #wait(key, command, waitMs) {
    const first = this.#waits.get(key);
    if (first !== undefined || this.#waits.size >= WAITING_CONNECTIONS_MAX) {
      await within(waitMs, first ?? pause()).catch(ignore);
      return null;
    }
    const own = this.#waitOnServer(command, waitMs).finally(() => this.#waits.delete(key));
    this.#waits.set(key, own);
    return own;
  }

  /**
   * Uses a connection of its own, because the server answers nothing else on a connection that waits.
   *
   * @param {string[]} command
   * @param {number} waitMs
   */
  async #waitOnServer(command, waitMs) {
    const copy = this.#link.duplicate();
    try {
      await within(FIRST_ATTEMPT_MS, copy.connect());
      return parseReply(await within(waitMs + WAIT_SLICE_MS, copy.send([...command, "WAIT", String(waitMs)]))).token;
    } catch {
      await pause(); // The caller asks again on the shared connection, which reports lasting errors.
      return null;
    } finally {
      copy.close();
    }
  }
}

/**
 * What differs between the libraries.
 *
 * @typedef {object} Link
 * @property {string} prefix The client's key prefix, which it does not add to commands that it does not know.
 * @property {(command: string[], isRetry?: boolean) => Promise<unknown>} send To the leader of the first argument.
 * @property {(command: string[]) => Promise<unknown>} sendToAny
 * @property {() => Link} duplicate
 * @property {() => Promise<unknown>} connect
 * @property {() => void} close
 * @property {() => boolean} isClosed
 */

/** @type {(client: any) => Link} */
function linkTo(client) {
  if (typeof client?.duplicate !== "function") throw new TypeError("expected a client of node-redis or ioredis");
  return typeof client.callBuffer === "function" ? ioredisLink(client) : nodeRedisLink(client);
}

/** @type {(client: any) => Link} */
function nodeRedisLink(client) {
  const isCluster = typeof client.nodeClient === "function";
  let connecting = Promise.resolve();
  const close = () => {
    if (client.isOpen) Promise.resolve(client.destroy ? client.destroy() : client.disconnect()).catch(ignore);
  };
  return {
    prefix: client.options?.keyPrefix ?? "",
    // The library learns of a new leader only from MOVED, so a retry goes to any node.
    send: (command, isRetry) =>
      isCluster ? client.sendCommand(isRetry ? undefined : command[1], false, command) : client.sendCommand(command),
    async sendToAny(command) {
      if (!isCluster) return client.sendCommand(command);
      const ready = client.masters.find((/** @type {any} */ node) => node.client?.isReady);
      return (await client.nodeClient(ready ?? client.getRandomNode())).sendCommand(command);
    },
    duplicate: () => nodeRedisLink(client.duplicate().on("error", ignore)),
    connect: () => (connecting = client.connect()),
    close() {
      close();
      connecting.then(close, ignore);
    },
    isClosed: () => !client.isOpen,
  };
}

/** @type {(client: any) => Link} */
function ioredisLink(client) {
  const library = "ioredis"; // Not a literal in import(), so that bundlers and type checkers do not require it.
  return {
    prefix: client.options.keyPrefix ?? "",
    async send([name, ...args]) {
      if (!client.isCluster) return client.call(name, ...args);
      const { Command } = await import(library);
      const command = new Command(name, args, { replyEncoding: "utf8" });
      command.getKeys = () => [args[0]]; // The library finds the keys only of the commands that it knows.
      return client.sendCommand(command);
    },
    sendToAny: (command) => client.call(...command),
    duplicate() {
      const options = { lazyConnect: true };
      const copy = client.isCluster ? client.duplicate([], options) : client.duplicate(options);
      return ioredisLink(copy.on("error", ignore));
    },
    connect: () => client.connect(),
    close: () => client.disconnect(),
    isClosed: () => client.status === "end",
  };
}

/**
 * Whether a failover can cause this error. Errors of the server begin with a code in capitals.
 *
 * @param {unknown} error
 */
function isTransient(error) {
  if (!(error instanceof Error) || error instanceof TypeError) return false;
  const code = /^[A-Z]+(?= )/.exec(error.message)?.[0];
  return code === undefined || /^(CLUSTERDOWN|LOADING|MOVED|READONLY|TRYAGAIN|UNBLOCKED|UNCERTAIN)$/.test(code);
}

/** @type {(error: unknown) => boolean} */
function isFull(error) {
  return error instanceof Error && error.message.startsWith("OOM ");
}

/** @type {(reply: any) => Reply} */
function parseReply(reply) {
  return { value: reply?.[1]?.toString() ?? null, token: reply?.[2]?.toString() ?? null };
}

/**
 * All objects would share one key, and a second tag would be ignored.
 *
 * @param {string} what
 * @param {unknown} name
 * @param {unknown} options
 */
function checkArguments(what, name, options) {
  if (typeof name !== "string") throw new TypeError(`the ${what} must be a string`);
  if (typeof options !== "object" || options === null) throw new TypeError("the options must be an object");
}

/**
 * The options of CACHE.SET. Bad ones are refused here, before they cost a computation.
 *
 * @param {number | null} ttl
 * @param {number} stale
 * @param {string[]} tags
 */
function storeOptions(ttl, stale, tags) {
  if (!Array.isArray(tags) || tags.some((tag) => typeof tag !== "string")) {
    throw new TypeError("tags must be an array of strings");
  }
  const names = [...new Set(tags)];
  if (names.length > TAGS_MAX || names.some((tag) => !tag || new TextEncoder().encode(tag).length > TAG_BYTES_MAX)) {
    throw new RangeError(`a key has at most ${TAGS_MAX} tags of 1 to ${TAG_BYTES_MAX} bytes`);
  }
  if (stale && ttl === null) throw new RangeError("stale needs a ttl");
  return [
    ...(ttl === null ? [] : ["PX", String(milliseconds("ttl", ttl))]),
    ...timeOption("STALE", stale),
    ...(names.length > 0 ? ["TAGS", String(names.length), ...names] : []),
  ];
}

/** @type {(name: string, seconds: number) => string[]} */
function timeOption(name, seconds) {
  return seconds === 0 ? [] : [name, String(milliseconds(name.toLowerCase(), seconds))];
}

/** @type {(name: string, seconds: number) => number} */
function milliseconds(name, seconds) {
  if (!Number.isFinite(seconds) || seconds <= 0) throw new RangeError(`${name} must be a positive number of seconds`);
  return Math.ceil(seconds * 1000);
}

/**
 * Rejects after `limitMs`.
 *
 * @param {number} limitMs
 * @param {Promise<unknown>} promise
 * @returns {Promise<unknown>}
 */
function within(limitMs, promise) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error("the server did not answer in time")), limitMs);
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/**
 * Unlike Promise.all, it rejects only when all have ended, so that no token arrives after the leases were released.
 *
 * @param {Promise<unknown>[]} promises
 */
async function settleAll(promises) {
  for (const result of await Promise.allSettled(promises)) {
    if (result.status === "rejected") throw result.reason;
  }
}

function pause() {
  return new Promise((resolve) => setTimeout(resolve, RETRY_PAUSE_MS));
}

function ignore() {}
