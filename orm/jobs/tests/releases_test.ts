// @ts-nocheck: tests need no type annotations
/** Jobs that one release queues and another runs. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { z } from "npm:zod@4.6.7";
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
  const pairs = [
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

/** Each has the input `{ id: 1 }`, and gets the default `key` and those in `stored`. */
const DEFAULTS = [
  { schema: z.object({ id, key }) },
  { schema: z.object({ id, key }).transform(withTotal) },
  { schema: z.strictObject({ id, key }).transform(withTotal) },
  { schema: z.looseObject({ id, key }).transform(withTotal) },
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

jobsTest("A schema that only computes properties runs once for a job", async (db, _, clock) => {
  let runs = 0;
  const schema = z.strictObject({ id }).transform((fields) => ({ ...fields, run: ++runs }));
  const { job } = release(clock, "mail", schema);
  await job.enqueue(db, { id: 1 });
  runs = 0;
  await job.enqueue(db, { id: 2 });
  assertEquals(runs, 1);
});
