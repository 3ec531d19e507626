// LangChain's vector stores, LangGraph's checkpointer and store, and redis-om: node_rounds.mjs NAME
// test_libraries.py describes the interface.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { inspect } from "node:util";
import { createClient } from "redis";

const itemsPerRound = 18;
const stepRadians = 0.05;
const colors = ["red", "dark green", "blue-grey"];
const titles = ["running trail shoes", "a shoe for the runner", "green apples", "apple pie"];

const range = (count) => [...Array(count).keys()];
const sorted = (numbers) => numbers.toSorted((a, b) => a - b);
const nearest = (position, numbers, count) =>
  numbers.toSorted((a, b) => Math.abs(a - position) - Math.abs(b - position)).slice(0, count);
const numberIn = (text) => Number(text.match(/[\d.]+/)[0]);

// Items lie on a circle, so the nearest vectors are those with the nearest numbers.
function embed(text) {
  const angle = numberIn(text) * stepRadians;
  return range(4).flatMap(() => [Math.cos(angle), Math.sin(angle)]);
}
const embeddings = { embedQuery: async (text) => embed(text), embedDocuments: async (texts) => texts.map(embed) };

// Each starts as a new application would, and returns what plays a round and what drops the data.
const applications = {
  async langchain(client) {
    const { FluentRedisVectorStore, Geo, Num, RedisVectorStore, Tag, Text } = await import("@langchain/redis");
    // This store names new keys by the count of documents in FT.INFO, so a low count would overwrite some.
    const plain = new RedisVectorStore(embeddings, {
      redisClient: client, indexName: "plain", customSchema: { color: { type: "TAG" }, number: { type: "NUMERIC" } },
    });
    const fluent = new FluentRedisVectorStore(embeddings, {
      redisClient: client, indexName: "fluent", ttl: 3600, indexOptions: { ALGORITHM: "FLAT", DISTANCE_METRIC: "L2" },
      customSchema: Object.entries({ color: "tag", number: "numeric", title: "text", place: "geo" })
        .map(([name, type]) => ({ name, type })),
    });
    const found = (results) => results.map(([document]) => numberIn(document.pageContent));

    async function play({ added, all }) {
      const documents = added.map((number) => ({
        pageContent: `item ${number}`,
        metadata: { number, color: [colors[number % 3]], title: titles[number % 4], place: `${number / 10},0` },
      }));
      for (const store of [plain, fluent]) {
        await store.addDocuments(documents.slice(0, 5));
        await store.addDocuments(documents.slice(5));
        for (const number of all) {
          const [[document]] = await store.similaritySearchWithScore(`about ${number}`, 1);
          assert.deepEqual([document.pageContent, Number(document.metadata.number)], [`item ${number}`, number]);
        }
      }
      const position = all.at(-6) + 0.25;
      const query = embed(`about ${position}`);
      const expect = (results, holds) => assert.deepEqual(found(results), nearest(position, all.filter(holds), 3));

      const results = await plain.similaritySearchVectorWithScore(query, 3);
      expect(results, () => true);
      assert.ok(Math.abs(results[0][1] - (1 - Math.cos(0.25 * stepRadians))) < 1e-5);
      expect(await plain.similaritySearchVectorWithScore(query, 3, ["trail", "nothing"]), (n) => n % 4 === 0);
      expect(await plain.similaritySearchVectorWithScoreAndMetadata(query, 3, { color: "blue-grey", number: { max: 11 } }),
        (n) => n % 3 === 2 && n <= 11);
      for (const [filter, holds] of [
        [Tag("color").eq(["dark green", "blue-grey"]), (n) => n % 3 > 0],
        [Tag("color").ne("red").and(Num("number").lt(9)), (n) => n % 3 > 0 && n < 9],
        [Num("number").between(1, 2).or(Text("title").eq("apple pie")), (n) => n === 1 || n === 2 || n % 4 === 3],
        [Text("title").wildcard("run*"), (n) => n % 4 < 2],
        [Geo("place").within(0.5, 0, 25, "km"), (n) => n >= 3 && n <= 7],
      ]) expect(await fluent.similaritySearchVectorWithScore(query, 3, filter), holds);
    }

    async function drop() {
      await plain.delete({ ids: ["3"] });
      assert.deepEqual(found(await plain.similaritySearchWithScore("about 3.25", 1)), [4]);
      for (const store of [plain, fluent]) await store.delete({ deleteAll: true });
      assert.deepEqual([await plain.checkIndexExists(), await fluent.checkIndexState()], [false, "none"]);
      assert.deepEqual(await client.keys("doc:*"), []);
    }
    return { play, drop };
  },

  async langgraph(client) {
    const { Annotation, Command, START, StateGraph, interrupt } = await import("@langchain/langgraph");
    const { RedisSaver } = await import("@langchain/langgraph-checkpoint-redis");
    const { RedisStore } = await import("@langchain/langgraph-checkpoint-redis/store");
    const checkpointer = new RedisSaver(client, { defaultTTL: 60 });
    const store = new RedisStore(client, { index: { dims: 8, embed: embeddings } });
    await store.setup();
    const graph = new StateGraph(Annotation.Root({ log: Annotation({ reducer: (a, b) => a.concat(b), default: () => [] }) }))
      .addNode("draft", () => ({ log: ["draft"] }))
      .addNode("review", () => ({ log: [interrupt("approve?")] }))
      .addEdge(START, "draft").addEdge("draft", "review").compile({ checkpointer });
    const thread = (round) => ({ configurable: { thread_id: `thread-${round}@example.com` } });
    const steps = async (config, options) => {
      const found = [];
      for await (const state of graph.getStateHistory(config, options)) found.push(state.metadata.step);
      return sorted(found); // Checkpoints of one millisecond have no order.
    };
    const namespace = (number) => (number % 2 ? ["users", "ann-lee"] : ["teams", "sales"]);
    const numbers = (items) => items.map((item) => item.value.number);

    // A thread waits for its approval until the next round.
    async function playThreads(round) {
      await graph.invoke({ log: [`request ${round}`] }, thread(round));
      assert.deepEqual((await graph.getState(thread(round))).next, ["review"]);
      assert.deepEqual(await steps(thread(round)), [-1, 0, 1]);
      if (round > 0) await graph.invoke(new Command({ resume: `approved ${round - 1}` }), thread(round - 1));
      for (const earlier of range(round)) {
        const { values } = await graph.getState(thread(earlier));
        assert.deepEqual(values.log, [`request ${earlier}`, "draft", `approved ${earlier}`]);
        assert.deepEqual(await steps(thread(earlier), { filter: { source: "loop" } }), [0, 1, 2]);
        assert.deepEqual(await steps(thread(earlier), { filter: { step: -1 } }), [-1]);
      }
    }

    // A put finds the item that it replaces by a search, so a stale index would leave two.
    async function playStore(added, all) {
      for (const number of added) {
        await store.put(namespace(number), `note.${number}`, { text: "note 60", number: -1 });
        await store.put(namespace(number), `note.${number}`, { text: `note ${number}`, number });
      }
      await store.put(["users", "gone"], "note", { text: "note 7.25", number: -1 });
      await store.delete(["users", "gone"], "note");
      for (const number of all) assert.equal((await store.get(namespace(number), `note.${number}`))?.value.number, number);
      assert.equal(await store.get(namespace(0), "note.1"), null);
      assert.deepEqual(sorted(numbers(await store.search(["users"], { limit: 100 }))), all.filter((n) => n % 2));
      assert.deepEqual(numbers(await store.search([], { query: "about 7.25", limit: 3 })), [7, 8, 6]);
      assert.deepEqual(numbers(await store.search(["teams"], { query: "about 7.25", limit: 3 })), [8, 6, 10]);
      assert.deepEqual(await store.listNamespaces(), [namespace(0), namespace(1)]);
      const { totalDocuments, vectorDocuments, indexInfo } = await store.getStatistics();
      assert.deepEqual([totalDocuments, vectorDocuments, Number(indexInfo?.numDocs)], Array(3).fill(all.length));
    }

    return {
      play: ({ round, added, all }) => Promise.all([playThreads(round), playStore(added, all)]),
      async drop() {
        await checkpointer.deleteThread(thread(0).configurable.thread_id);
        assert.deepEqual([await steps(thread(0)), await steps(thread(1))], [[], [-1, 0, 1, 2]]);
        await client.ft.dropIndex("store", { DD: true });
        assert.equal(await store.get(namespace(0), "note.0"), null);
      },
    };
  },

  async "redis-om"(client) {
    const { EntityId, Repository, Schema } = await import("redis-om");
    const fields = {
      number: { type: "number", sortable: true }, color: { type: "string" }, title: { type: "text" },
      even: { type: "boolean" }, labels: { type: "string[]" }, made: { type: "date" }, place: { type: "point" },
    };
    const repositories = ["JSON", "HASH"].map((dataStructure) =>
      new Repository(new Schema(`product-${dataStructure}`, fields, { dataStructure }), client));
    for (const repository of repositories) await repository.createIndex();
    const day = (number) => new Date(Date.UTC(2024, 0, 1 + number));
    const entity = (number) => ({
      number, color: colors[number % 3], title: titles[number % 4], even: number % 2 === 0,
      labels: ["all", `size ${number % 5}`], made: day(number), place: { longitude: number / 10, latitude: 0 },
    });

    async function playWith(repository, added, all) {
      for (const number of added) {
        await repository.save(`id${number}`, entity(number + 1));
        await repository.save(`id${number}`, entity(number));
      }
      await repository.remove((await repository.save(entity(1)))[EntityId]);
      assert.deepEqual(Object.fromEntries(Object.entries(await repository.fetch("id7"))), entity(7));
      for (const [narrow, holds] of [
        [(search) => search, () => true],
        [(search) => search.where("color").eq("dark green"), (n) => n % 3 === 1],
        [(search) => search.where("even").true().and("number").not.between(4, 9), (n) => n % 2 === 0 && (n < 4 || n > 9)],
        [(search) => search.where("labels").containOneOf("size 0", "size 3").or("number").lt(2),
          (n) => n % 5 === 0 || n % 5 === 3 || n < 2],
        [(search) => search.where("made").after(day(10)), (n) => n > 10],
        [(search) => search.where("title").match("shoe"), (n) => n % 4 < 2],
        [(search) => search.where("title").match("apple green"), (n) => n % 4 === 2],
        [(search) => search.where("title").match("app*"), (n) => n % 4 >= 2],
        [(search) => search.where("title").matchExact("apple pie"), (n) => n % 4 === 3],
        [(search) => search.where("place").inRadius((circle) => circle.origin(1, 0).radius(25).km), (n) => n >= 8 && n <= 12],
      ]) {
        const search = () => narrow(repository.search());
        const matching = all.filter(holds);
        assert.equal(await search().count(), matching.length, search().query);
        assert.deepEqual(sorted((await search().allIds()).map(numberIn)), matching);
        assert.deepEqual((await search().sortDesc("number").all()).map(({ number }) => number), matching.toReversed());
      }
    }

    return {
      play: ({ added, all }) => Promise.all(repositories.map((repository) => playWith(repository, added, all))),
      async drop() {
        for (const repository of repositories) {
          await repository.dropIndex();
          await assert.rejects(repository.search().count(), /no such index/);
          await repository.createIndex(); // It indexes the existing keys.
          assert.equal((await repository.search().min("number")).title, titles[0]);
          await repository.remove(await repository.search().allIds());
          assert.equal(await repository.search().count(), 0);
        }
      },
    };
  },
};

// LangGraph only logs that it could not create an index or set an expiry.
const complaints = [];
console.error = console.warn = (...words) => complaints.push(words.join(" "));

for await (const line of createInterface({ input: process.stdin })) {
  const [port, step] = line.split(" ");
  const client = createClient({ socket: { host: "127.0.0.1", port: Number(port), reconnectStrategy: false } });
  try {
    await client.on("error", console.error).connect();
    const { play, drop } = await applications[process.argv[2]](client);
    const all = step === "drop" ? [] : range((Number(step) + 1) * itemsPerRound);
    await (step === "drop" ? drop() : play({ round: Number(step), added: all.slice(-itemsPerRound), all }));
    await client.quit();
    assert.deepEqual(complaints, []);
    console.log("ok");
  } catch (error) {
    console.log(JSON.stringify([inspect(error), ...new Set(complaints)].join("\n")));
  }
}
