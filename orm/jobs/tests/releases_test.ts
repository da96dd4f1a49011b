// @ts-nocheck: tests need no type annotations
/** Jobs that one release queues and another runs. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { toStandardJsonSchema } from "npm:@valibot/to-json-schema@1.8.1";
import { type } from "npm:arktype@3.0.7";
import * as v from "npm:valibot@1.6.0";
import { z } from "npm:zod@4.6.7";
import { z as z3 } from "npm:zod@4.6.7/v3";
import { JsonSchema } from "../../../parser/json/mod.ts";
import { JobQueue } from "../../jobs.ts";
import { jobsTest } from "../_test_jobs.ts";

const id = z.number();
const note = z.string().optional();

/** Returns a queue with one job, and the inputs that its handler has got. */
function release(clock, name, input, options = {}) {
  const jobs = new JobQueue({ clock });
  const inputs = [];
  const job = jobs.define(name, { input, run: (value) => inputs.push(value), ...options });
  return { jobs, job, inputs };
}

class Mail {
  constructor(fields) {
    Object.assign(this, fields);
  }
}

/** `schema` is given `{ note }` in the new release, and `{}` in the old one. */
const ADDITIONS = [
  {
    path: "data.note",
    schema: (more) =>
      z.object({ data: z.union([z.object({ id, ...more }), z.record(z.string(), id)]) })
        .transform((fields) => ({ ...fields })),
    input: { data: { id: 1, note: "a" } },
  },
  { path: "note", schema: (more) => z.object({ id, ...more }), input: { id: 1, note: "a" } },
  {
    path: "order.lines.*.note",
    schema: (more) => z.object({ order: z.object({ lines: z.array(z.object({ id, ...more })) }) }),
    input: { order: { lines: [{ id: 1 }, { id: 2, note: "a", extra: 1 }] } },
  },
  {
    path: "*.note",
    schema: (more) => z.array(z.union([z.object({ id, note }), z.object({ to: id, ...more })])),
    input: [{ id: 1, note: "a" }, { to: 2, note: "b" }],
  },
  {
    path: "memo",
    schema: (more) =>
      z.object({ id, ...more }).transform((o) => ({ key: o.id, ...more.note && { memo: o.note } })),
    input: { id: 1, note: "a" },
  },
  {
    path: "note",
    schema: (more) => z.object({ id, ...more }).transform((fields) => new Mail(fields)),
    input: { id: 1, note: "a" },
  },
  {
    path: "note",
    schema: (more) => z.object({ id, ...more }).transform((o) => new Map(Object.entries(o))),
    input: { id: 1, note: "a" },
  },
  {
    path: "note",
    schema: (more) => z.object({ id, ...more }).transform((o) => ({ text: `${o.id} ${o.note}` })),
    input: { id: 1, note: "a", extra: 1 },
  },
  {
    path: "note",
    schema: (more) => z.object({ id, ...more }).transform((o) => ({ note: "none", ...o })),
    input: { id: 1, note: "a" },
  },
  {
    path: "lines.*.note",
    schema: (more) =>
      z.object({ lines: z.array(z.object({ id, ...more })) }).transform((o) => JSON.stringify(o)),
    input: { lines: [{ id: 1 }, { id: 2, note: "a" }] },
  },
];

jobsTest("A job with a new property is left to a worker that knows it", async (db, _, clock) => {
  for (const [at, { path, schema, input }] of ADDITIONS.entries()) {
    const [old, next] = [{}, { note }].map((more) => release(clock, `job${at}`, schema(more)));
    await next.job.enqueue(db, input);
    const { errors } = await old.jobs.runDue(db);
    assertEquals([old.inputs, errors.map(({ code }) => code)], [[], ["bad_value"]], path);
    assertStringIncludes(errors[0].message, `"${path}"`);

    await old.job.enqueue(db, input, { delayMs: 2_000 });
    await clock.advance(2_000);
    assertEquals(await next.jobs.runDue(db), { done: 2, errors: [] });
    assertEquals(next.inputs[0], schema({ note }).parse(input));
  }
});

const fold = (o) => ({ text: `${o.id} ${o.note}` });
const foldId = (o) => ({ text: `${o.id}` });

/** Each has the path that is lost, an input, the old schema and the new one. */
const HIDDEN_LOSSES = [
  [
    "note",
    { id: 1, note: "a", extra: 1 },
    z.looseObject({ id }).transform(foldId),
    z.looseObject({ id, note }).transform(fold),
  ],
  [
    "lines.*.note",
    { note: "a", lines: [{ id: 1, note: "a" }] },
    z.object({ note, lines: z.array(z.looseObject({ id }).transform(foldId)).optional() }),
    z.object({ note, lines: z.array(z.looseObject({ id, note }).transform(fold)).optional() }),
  ],
  [
    "note",
    { id: 1, note: "a" },
    v.pipe(v.looseObject({ id: v.number() }), v.transform(foldId)),
    v.pipe(v.looseObject({ id: v.number(), note: v.string() }), v.transform(fold)),
  ],
  [
    "note",
    { id: 1, note: "a" },
    type({ id: type("number").pipe(String) }).pipe(foldId),
    type({ id: type("number").pipe(String), "note?": "string" }).describe("a mail").pipe(fold),
  ],
  [
    "note",
    { id: 1, note: "a" },
    z.object({ id }).transform(foldId),
    z.looseObject({ id }).transform(fold),
  ],
];

for (const [at, [path, input, ...schemas]] of HIDDEN_LOSSES.entries()) {
  jobsTest(`A loose object hides no lost property (${at})`, async (db, _, clock) => {
    const [old, next] = schemas.map((schema) => release(clock, "mail", schema));
    await next.job.enqueue(db, input);
    assertStringIncludes(String((await old.jobs.runDue(db)).errors), `drops "${path}"`);

    await old.job.enqueue(db, input);
    await clock.advance(2_000);
    assertEquals(await next.jobs.runDue(db), { done: 2, errors: [] });
  });
}

jobsTest("A job whose property no worker knows fails, and says why", async (db, _, clock) => {
  const first = release(clock, "mail", z.object({ id, note }));
  const removed = release(clock, "mail", z.object({ id }), { retries: 1 });
  const jobId = await first.job.enqueue(db, { id: 1, note: "a" });
  await removed.jobs.runDue(db);
  await clock.advance(2_000);
  await removed.jobs.runDue(db);

  const [failed] = await removed.jobs.list(db, { state: "failed" });
  assertStringIncludes(failed.errors[1], 'drops "note"');
  assertStringIncludes(failed.errors[1], "keep it in the schema");
  await first.jobs.retry(db, jobId);
  await first.jobs.runDue(db);
  assertEquals([removed.inputs, first.inputs], [[], [{ id: 1, note: "a" }]]);
});

jobsTest("A schedule's job keeps its new property too", async (db, _, clock) => {
  const schedule = { cron: "0 * * * *", input: { id: 1, note: "a" } };
  const next = release(clock, "digest", z.object({ id, note }), {
    schedule,
    run: () => Promise.reject(new Error("Not now")),
  });
  await clock.advance(3_600_000);
  await next.jobs.runDue(db);

  const old = release(clock, "digest", z.object({ id }));
  await clock.advance(2_000);
  assertStringIncludes(String((await old.jobs.runDue(db)).errors), '"note"');
});

jobsTest("A job runs if it loses nothing that its queuer kept", async (db, _, clock) => {
  const row = { id: 1, at: "2027-01-01", tags: [{ id: 2, extra: 1 }], constructor: 3, "a.b": null };
  const object = z.object({ id, at: z.coerce.date(), tags: z.array(z.object({ id })) });
  const withCycle = (value) => Object.assign(value, { self: value });
  const byNewIds = (tags) => Object.fromEntries(tags.map((tag) => [crypto.randomUUID(), tag]));
  let checks = 0;
  const expiring = z.array(z.object({ id })).refine(() => checks++ === 0).optional();
  let reads = 0;
  const untilExpired = (tags) => reads++ === 0 ? tags : undefined;
  const timed = (isValid) =>
    z.object({ at: z.string().refine(() => isValid).optional().catch(undefined) });
  const tree = z.looseObject({
    id,
    get tags() {
      return z.array(tree).optional().catch(undefined);
    },
  });
  const filtered = (kept) =>
    z.object({ tags: z.array(z.object({ id })).transform((all) => all.filter(() => kept)) });
  const picked = (kept) =>
    z.object({ tags: z.array(z.record(z.string(), id).transform((all) => kept ? all : {})) });
  const pairs = [
    [filtered(true), filtered(false)],
    [picked(true), picked(false)],
    [timed(true), timed(false).extend({ note })],
    [tree.transform(foldId)],
    [object.loose().transform(foldId), z.lazy(() => object.loose().transform(foldId))],
    [z.object({ id, tags: z.preprocess(untilExpired, z.array(z.object({ id })).optional()) })],
    [z.preprocess((value) => structuredClone(value), object)],
    [z.preprocess((value) => Object.assign(value, { id: "1" }), z.object({ id: z.string() }))],
    [z.object({ tags: z.array(z.object({ id })) }), z.object({ tags: z.unknown() })],
    [object, z.any().readonly()],
    [z.object({ id, tags: z.array(z.object({ id })).transform(byNewIds) })],
    [z.object({ id, tags: expiring.catch(undefined) })],
    [object],
    [object.loose()],
    [object.extend({ token: z.string().default(() => crypto.randomUUID()) })],
    [object.transform(({ id, tags }) => ({ key: id, ids: new Set(tags.map(({ id }) => id)) }))],
    [object.transform(({ id }) => id)],
    [object.transform(withCycle)],
    [object.extend({ note }), object],
    [object, object.extend({ note: z.string().default("a") })],
    [z.looseObject({ id, note: z.string().default("a") }), z.looseObject({ id })],
  ];
  for (const [at, [queuing, running = queuing]] of pairs.entries()) {
    await release(clock, `job${at}`, queuing).job.enqueue(db, row);
    const { jobs } = release(clock, `job${at}`, running);
    assertEquals(await jobs.runDue(db), { done: 1, errors: [] }, `Pair ${at}`);
  }
});

const key = z.string().default(() => crypto.randomUUID());
const withTotal = (fields) => ({ ...fields, total: "computed" });
const key3 = z3.string().default(() => crypto.randomUUID());
const valibotKeyed = v.looseObject({
  id: v.number(),
  key: v.optional(v.string(), () => crypto.randomUUID()),
});

/** Each has the input `{ id: 1 }`, and gets the default `key` and those in `stored`. */
const DEFAULTS = [
  { schema: z.object({ id, key }) },
  { schema: z.object({ id, key }).transform(withTotal) },
  { schema: z.strictObject({ id, key }).transform(withTotal) },
  { schema: z.looseObject({ id, key }).transform(withTotal) },
  { schema: z.lazy(() => z.object({ id, key }).transform(withTotal)) },
  { schema: z.object({ id, key, code: z.string().min(1).default("") }) },
  { schema: v.pipe(valibotKeyed, v.transform(withTotal)) },
  { schema: v.lazy(() => v.pipe(valibotKeyed, v.transform(withTotal))) },
  { schema: toStandardJsonSchema(v.pipe(valibotKeyed, v.transform(withTotal))) },
  { schema: z3.object({ id: z3.number(), key: key3 }).passthrough().transform(withTotal) },
  { schema: z3.lazy(() => z3.object({ id: z3.number(), key: key3 })) },
  {
    schema: z.object({ id, key, token: z.string().default("").transform((text) => text || "a") }),
    stored: { token: "" },
  },
  {
    schema: type({
      id: "number",
      key: ["string", "=", () => crypto.randomUUID()],
      to: "string = ''",
    })
      .pipe((fields) => ({ ...fields, to: fields.to || "computed" })),
    stored: { to: "" },
  },
  ...[{}, { pass: "" }].map((smtp) => ({
    schema: z.object({ id, key, smtp: z.object({ pass: note }).default(smtp) })
      .transform((fields) => ({ ...fields, smtp: { pass: fields.smtp.pass || "computed" } })),
    stored: { smtp },
  })),
  {
    schema: z.object({ id, key, smtp: z.object({ port: id.default(25) }).prefault({}) })
      .transform(withTotal),
    stored: { smtp: { port: 25 } },
  },
  {
    schema: type({
      id: "number",
      key: ["string", "=", () => crypto.randomUUID()],
      smtp: type({ "pass?": "string" }).default(() => ({})),
    }).pipe((fields) => ({ ...fields, smtp: { pass: fields.smtp.pass ?? "computed" } })),
    stored: { smtp: {} },
  },
  {
    schema: z.object({
      id,
      key,
      smtp: z.object({ pass: note.transform((text) => text ?? "computed") }).prefault({}),
    }),
    stored: { smtp: {} },
  },
  { schema: z.preprocess(withTotal, z.object({ id, key, total: z.string() })) },
  { schema: z.object({ id, key, note: note.transform((text) => text ?? "computed") }) },
  {
    schema: z.object({
      id,
      key,
      sums: z.record(z.string(), note).default({}).transform(withTotal),
    }),
    stored: { sums: {} },
  },
  {
    schema: z.object({ id, key, sums: z.record(z.string(), id).default({ a: 1 }) }),
    stored: { sums: { a: 1 } },
  },
  {
    schema: type({ id: "number", key: ["string", "=", () => crypto.randomUUID()] }).pipe(withTotal),
  },
  { schema: z.object({ id, key }).transform((fields) => new Mail(fields)) },
  { schema: z.object({ id, key, at: z.date().default(() => new Date(Math.random() * 1e12)) }) },
  { schema: z.object({ id, key, tag: key.transform((text) => `#${text}`) }) },
  { schema: z.object({ id, key, tags: z.set(id).default(new Set([1])) }) },
  { schema: z.object({ id, key, text: z.string().default("a".repeat(5_000_000)) }) },
  {
    schema: z.object({ id, key, note })
      .transform((o) => ({ ...o, note: o.note ?? "a", hasNote: o.note !== undefined })),
  },
  {
    schema: z.object({ id, key, at: z.coerce.date().default(new Date(0)) }),
    stored: { at: "1970-01-01T00:00:00.000Z" },
  },
];

jobsTest("A job is stored with its defaults, and without computed values", async (db, _, clock) => {
  for (const [at, { schema, stored }] of DEFAULTS.entries()) {
    const { jobs, job, inputs } = release(clock, `job${at}`, schema);
    for (let count = 0; count < 2; count++) {
      await job.enqueue(db, { id: 1 });
      const [{ input }] = await jobs.list(db, { name: `job${at}` });
      await jobs.runDue(db);
      assertEquals(JSON.parse(input), { id: 1, key: inputs[count].key, ...stored }, `Case ${at}`);
    }
  }
});

jobsTest("A random default is stored whole under a transform", async (db, _, clock) => {
  const makeHeaders = () => ({ accept: "json", key: crypto.randomUUID() });
  const withToken = ({ headers }) => ({ headers: { ...headers, token: "computed" } });
  const schemas = [
    z.object({ headers: z.record(z.string(), z.string()).default(makeHeaders) }).transform(
      withToken,
    ),
    v.pipe(v.object({ headers: v.optional(v.unknown(), makeHeaders) }), v.transform(withToken)),
    type({ headers: type({ "[string]": "string" }).default(makeHeaders) }).pipe(withToken),
  ];
  for (const [at, schema] of schemas.entries()) {
    const { jobs, job, inputs } = release(clock, `job${at}`, schema);
    await job.enqueue(db, {});
    const [{ input }] = await jobs.list(db, { name: `job${at}` });
    await jobs.runDue(db);

    const { key } = inputs[0].headers;
    assertEquals(key.length, 36);
    assertEquals(JSON.parse(input), { headers: { accept: "json", key } }, `Case ${at}`);
  }
});

jobsTest("A value is left to the worker if it may be computed", async (db, _, clock) => {
  const withToken = (fields) => ({ ...fields, token: fields.token || "computed" });
  const hidden = v.pipe(v.object({ token: v.optional(v.string(), "") }), v.transform(withToken));
  const byInput = v.lazy((input) => input.id === 1 ? hidden : v.never());
  const branch = (value, token) => z.object({ id: z.literal(value), token });
  const schemas = [
    byInput,
    toStandardJsonSchema(byInput),
    v.lazy((input = {}) => input.id === 1 ? hidden : v.object({})),
    z.object({ token: z.string().catch("") }).transform(withToken),
    z.union([branch(1, z.string().default("")), branch(2, key)]).transform(withToken),
  ];
  for (const [at, schema] of schemas.entries()) {
    const { jobs, job, inputs } = release(clock, `job${at}`, schema);
    await job.enqueue(db, { id: 1 });
    assertEquals((await jobs.list(db, { name: `job${at}` }))[0].input, '{"id":1}', `Case ${at}`);
    await jobs.runDue(db);
    assertEquals(inputs[0].token, "computed");
  }
});

jobsTest("A tuple of ArkType is queued, although its items overlap", async (db, _, clock) => {
  const schema = type([{ id: "number" }, { retry: "boolean = true" }, "string.trim"]);
  const { jobs, job, inputs } = release(clock, "call", schema);
  await job.enqueue(db, [{ id: 1 }, {}, " a"]);
  await jobs.runDue(db);
  assertEquals(inputs, [[{ id: 1 }, { retry: true }, "a"]]);
});

jobsTest("A recursive schema is read once, however deep its input is", async (db, _, clock) => {
  const branch = (kind) => z3.object({ kind: z3.literal(kind), key: key3, next: tree.optional() });
  const tree = z3.lazy(() => z3.discriminatedUnion("kind", ["a", "b", "c", "d"].map(branch)));
  let input;
  for (let depth = 0; depth < 12; depth++) input = { kind: "a", next: input };

  const { jobs, job } = release(clock, "rule", tree.transform(withTotal));
  await job.enqueue(db, input);
  assertEquals((await jobs.list(db))[0].input.match(/"key"/g).length, 12);
});

jobsTest("A job runs with the defaults of the release that queued it", async (db, _, clock) => {
  const cases = [
    [(unit) => z.object({ unit }), {}, { unit: "EUR" }],
    [(unit) => z.array(z.object({ unit })), [{ unit: "a" }, {}], [{ unit: "a" }, { unit: "EUR" }]],
    [(unit) => z.object({ unit }).prefault({}), undefined, { unit: "EUR" }],
    [(unit) => unit, undefined, "EUR"],
  ];
  for (const [at, [schema, input, expected]] of cases.entries()) {
    const [old, next] = ["EUR", "USD"]
      .map((unit) => release(clock, `job${at}`, schema(z.string().default(unit))));
    await old.job.enqueue(db, input);
    await next.jobs.runDue(db);
    assertEquals(next.inputs, [expected]);
  }
});

jobsTest("A new default, or property in JSON text, waits for its worker", async (db, _, clock) => {
  const inText = (schema) => z.string().transform((text) => JSON.parse(text)).pipe(schema);
  const cases = [[(schema) => schema, { id: 1 }], [inText, '{"id":1,"dryRun":true}']];
  for (const [at, [wrap, input]] of cases.entries()) {
    const [old, next] = [{}, { dryRun: z.boolean().default(true) }]
      .map((more) => release(clock, `job${at}`, wrap(z.object({ id, ...more }))));
    await next.job.enqueue(db, input);
    assertStringIncludes(String((await old.jobs.runDue(db)).errors), 'drops "dryRun"');
  }
});

jobsTest("Each job of a schedule has its own defaults, also on a retry", async (db, _, clock) => {
  const keys = [];
  const { jobs } = release(clock, "digest", z.object({ key }), {
    schedule: { cron: "0 * * * *", input: {} },
    run(input) {
      if (keys.push(input.key) === 1) throw new Error("Not now");
    },
  });
  for (const stepMs of [3_600_000, 2_000, 3_600_000]) {
    await clock.advance(stepMs);
    await jobs.runDue(db);
  }
  assertEquals(keys.map((found) => found === keys[0]), [true, true, false]);
});

jobsTest(
  "A check that fails once does not cost later jobs their defaults",
  async (db, _, clock) => {
    let checks = 0;
    const check = () => ++checks !== 2 || Promise.reject(new Error("No connection"));
    const schema = z.object({ unit: z.string().default("EUR") }).refine(check);
    const { jobs, job } = release(clock, "mail", schema);
    await job.enqueue(db, {});
    await jobs.runDue(db);
    await job.enqueue(db, {});
    assertEquals((await jobs.list(db))[0].input, '{"unit":"EUR"}');
  },
);

jobsTest("A default that one job cannot store is stored for the next", async (db, _, clock) => {
  const schema = z.object({ id, key }).transform((o) => o.id === 2 ? { key: `#${o.key}` } : o);
  const { jobs, job } = release(clock, "mail", schema);
  for (const id of [1, 2, 3]) await job.enqueue(db, { id });
  const withKey = (await jobs.list(db)).map(({ input }) => JSON.parse(input)).filter((o) => o.key);
  assertEquals(withKey.map(({ id }) => id).sort(), [1, 3]);
});

jobsTest("A schema that only computes properties runs once for a job", async (db, _, clock) => {
  let runs = 0;
  const schema = z.strictObject({ id }).transform((fields) => ({ ...fields, run: ++runs }));
  const { job } = release(clock, "mail", schema);
  await job.enqueue(db, { id: 1 });
  runs = 0;
  await job.enqueue(db, { id: 2 });
  assertEquals(runs, 1);
});

jobsTest("A schema's callbacks see no value that the job does not have", async (db, _, clock) => {
  const seen = new Set();
  const see = (value) => Boolean(seen.add(value));
  const schemas = [
    z.object({ unit: z.unknown().refine(see).default("EUR") }),
    z.object({ unit: z.string().default("EUR").catch((context) => see(context?.value)) }),
    v.object({ unit: v.optional(v.pipe(v.unknown(), v.check(see)), "EUR") }),
    type({ unit: type("unknown").narrow(see).default("EUR") }),
    type({ unit: "unknown = 'EUR'" }),
    JsonSchema.strict({ type: "object", properties: { unit: { type: "string", default: "EUR" } } }),
  ];
  for (const [at, schema] of schemas.entries()) {
    const { jobs, job } = release(clock, `job${at}`, schema);
    await job.enqueue(db, {});
    assertEquals((await jobs.list(db, { name: `job${at}` }))[0].input, '{"unit":"EUR"}');
    await jobs.runDue(db);
  }
  assertEquals([...seen], ["EUR"]);
});

jobsTest("A schema runs again only to check the defaults that are stored", async (db, _, clock) => {
  let runs = 0;
  const count = (fields) => {
    runs++;
    return withTotal(fields);
  };
  const cases = [
    [z.looseObject({ id }).transform(count), 1],
    [v.pipe(v.looseObject({ id: v.number() }), v.transform(count)), 1],
    [z.object({ id, unit: z.string().default("EUR") }).transform(count), 2],
    // One more run tells a random default from a change that its storage has caused.
    [z.object({ id, key, tag: key }).transform(count), 3],
  ];
  for (const [at, [schema, expected]] of cases.entries()) {
    runs = 0;
    await release(clock, `job${at}`, schema).job.enqueue(db, { id: 1 });
    assertEquals(runs, expected, `Case ${at}`);
  }
});
