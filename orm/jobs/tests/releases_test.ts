// @ts-nocheck: tests need no type annotations
/** What is stored of an input, and jobs that one release queues and another runs. */
import { assertEquals, assertRejects } from "@std/assert";
import { toStandardJsonSchema } from "npm:@valibot/to-json-schema@1.8.1";
import { type } from "npm:arktype@3.0.7";
import * as v from "npm:valibot@1.6.0";
import { z } from "npm:zod@4.6.7";
import { z as z3 } from "npm:zod@4.6.7/v3";
import { JsonSchema } from "../../../parser/json/mod.ts";
import { JobQueue, jobTables } from "../../jobs.ts";
import { insertSchema, integer, memory, table, timestamp } from "../../mod.ts";
import { jobsTest } from "../_test_jobs.ts";

const id = z.number();
const unit = z.string().default("EUR");
const withToken = (fields) => ({ ...fields, token: "computed" });
const at = new Date(5);
const AT = at.toJSON();
const row = { id: 1, passwordHash: "h", createdAt: at, roles: new Map() };

/** Returns a queue with one job, and the inputs that its handler has got. */
function release(name, input, options = {}) {
  const jobs = new JobQueue();
  const inputs = [];
  const job = jobs.define(name, { input, run: (value) => inputs.push(value), ...options });
  return { jobs, job, inputs };
}

const valibotUser = v.object({ id: v.number(), unit: v.optional(v.string(), "EUR") });
const unknownLibrary = {
  "~standard": { version: 1, vendor: "other", validate: ({ id }) => ({ value: { id } }) },
};

/** A name, a schema, an input, the stored JSON, and the handler's value if that differs. */
const STORED = [
  ["a whole row", z.object({ id }), row, { id: 1 }],
  ["rows in a list", z.array(z.object({ id, unit })), [row], [{ id: 1, unit: "EUR" }]],
  ["Valibot", valibotUser, row, { id: 1, unit: "EUR" }],
  ["ArkType", type({ "+": "delete", id: "number", unit: "string = 'EUR'" }), row, {
    id: 1,
    unit: "EUR",
  }],
  ["an unknown library", unknownLibrary, row, { id: 1 }],
  [
    "JsonSchema",
    JsonSchema.strict({ type: "object", properties: { unit: { type: "string", default: "EUR" } } }),
    {},
    { unit: "EUR" },
  ],
  ["a default for no input", unit, undefined, "EUR"],
  ["a record's default", z.object({ sums: z.record(z.string(), id).default({ a: 1 }) }), {}, {
    sums: { a: 1 },
  }],
  [
    "a computed property",
    z.object({ id, unit }).transform(withToken),
    row,
    { id: 1, unit: "EUR" },
    withToken({ id: 1, unit: "EUR" }),
  ],
  [
    "a computed property in a loose object",
    z.looseObject({ unit }).transform(withToken),
    { id: 1 },
    { id: 1, unit: "EUR" },
    withToken({ id: 1, unit: "EUR" }),
  ],
  [
    "a computed property of Valibot",
    toStandardJsonSchema(v.pipe(valibotUser, v.transform(withToken))),
    row,
    { id: 1, unit: "EUR" },
    withToken({ id: 1, unit: "EUR" }),
  ],
  [
    "a computed property without JSON Schema",
    v.pipe(valibotUser, v.transform(withToken)),
    row,
    { id: 1, unit: "EUR" },
    withToken({ id: 1, unit: "EUR" }),
  ],
  [
    "a computed property in a loose object without JSON Schema",
    v.pipe(v.looseObject({}), v.transform(withToken)),
    { id: 1 },
    { id: 1 },
    withToken({ id: 1 }),
  ],
  [
    "a computed property in a default without JSON Schema",
    v.optional(v.pipe(valibotUser, v.transform(withToken)), { id: 1 }),
    undefined,
    { id: 1, unit: "EUR" },
    withToken({ id: 1, unit: "EUR" }),
  ],
  [
    "a computed property of zod 3",
    z3.object({ id: z3.number(), unit: z3.string().default("EUR") }).transform(withToken),
    row,
    { id: 1, unit: "EUR" },
    withToken({ id: 1, unit: "EUR" }),
  ],
  ["a transform that changes its own output", z.object({ id: id.transform((n) => n * 100) }), row, {
    id: 1,
  }, { id: 100 }],
  [
    "a transform to another type",
    z.string().transform((text) => new URL(text).port),
    "http://a:1",
    "http://a:1",
    "1",
  ],
  [
    "an output that JSON cannot hold",
    z.array(id).transform((ids) => new Set(ids)),
    [1],
    [1],
    new Set([1]),
  ],
  ["a date", z.date(), at, AT, at],
  ["a coerced date", z.object({ at: z.coerce.date() }), { at: AT }, { at: AT }, { at }],
  [
    "a date beside a stripped property",
    z.object({ createdAt: z.date() }).transform(withToken),
    row,
    { createdAt: AT },
    withToken({ createdAt: at }),
  ],
  [
    "a table's timestamp",
    insertSchema(table("t", { id: integer(), at: timestamp() })),
    { id: 1, at },
    { id: 1, at: AT },
    { id: 1, at },
  ],
  ["bigints", z.array(z.bigint()), [7n, 2n ** 60n], [7, 2 ** 60], [7n, 2n ** 60n]],
];

Deno.test("A job stores its schema's output, without stripped or computed properties", async () => {
  await using db = memory();
  await db.createTables(...jobTables());
  for (const [name, schema, input, stored, value = stored] of STORED) {
    const { jobs, job, inputs } = release("job", schema);
    await job.enqueue(db, input);
    assertEquals(JSON.parse((await jobs.list(db))[0].input), stored, name);
    await jobs.runDue(db);
    assertEquals(inputs, [value], name);
  }

  const { job } = release("job", z.object({ roles: z.map(z.string(), id) }));
  await assertRejects(() => job.enqueue(db, row), Error, "JSON cannot hold");
});

const split = (text) => text.split(",");
const random = () => crypto.randomUUID();
const valibotTo = v.pipe(v.string(), v.transform(split));
const zodTo = z.string().transform(split);
const to = "a,b";
const extra = { kind: "a", size: 1 };

class Sealed {
  #value;
  constructor(value) {
    this.#value = value;
  }
  get value() {
    return this.#value;
  }
}

/** A name, a schema that refuses its own output, and what it needs of an input. */
const NEEDED = [
  ["a changing default", z.object({ to: zodTo, key: z.string().default(random) }), { to }],
  ["Valibot", v.object({ to: valibotTo, key: v.optional(v.string(), random) }), { to }],
  ["zod 3", z3.object({ to: z3.string().transform(split) }), { to }],
  [
    "ArkType",
    type({ "+": "delete", to: type("string").pipe(split), key: ["string", "=", random] }),
    { to },
  ],
  [
    "a renamed property",
    z.preprocess(
      ({ to }) => ({ list: to }),
      z.object({ list: zodTo.optional(), key: z.string().default(random) }),
    ),
    { to },
  ],
  [
    "a part that is passed on",
    v.object({ to: valibotTo, extra: v.custom(({ kind }) => kind === "a") }),
    { to, extra },
  ],
  [
    "a part that is kept out of sight",
    z3.object({
      extra: z3.any().transform((value) => new Sealed(value)),
      to: z3.string().transform(split),
    }),
    { to, extra },
  ],
  ["a record", v.object({ to: valibotTo, extra: v.record(v.string(), v.any()) }), { to, extra }],
];

Deno.test("A job that stores its caller's input leaves out what the schema strips", async () => {
  await using db = memory();
  await db.createTables(...jobTables());
  for (const [name, schema, needed] of NEEDED) {
    for (const stripped of [{ password: "secret" }, { avatar: new Uint8Array(1) }]) {
      const { jobs, job } = release("job", schema);
      await job.enqueue(db, { ...needed, ...stripped });
      const { key: _default, ...stored } = JSON.parse((await jobs.list(db))[0].input);
      assertEquals(stored, needed, name);
      assertEquals(await jobs.runDue(db), { done: 1, errors: [] }, name);
    }
  }

  const { jobs, job } = release("job", v.array(v.object({ to: valibotTo })));
  await job.enqueue(db, [{ to, password: "secret" }]);
  assertEquals(JSON.parse((await jobs.list(db))[0].input), [{ to }]);
});

class Hidden {
  #content;

  constructor(content) {
    this.#content = content;
  }

  read() {
    return this.#content;
  }
}

const day = "2027-01-01";
const event = { id: "e", amount: 5 };
const arkEvent = { at: "string.date.parse", event: { id: "string" } };
const hide = (content) => new Hidden(content);
const eitherKind = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("a"), token: z.string() }),
  z.object({ kind: z.literal("b") }),
]);

/** A name, a schema, an input, and what is stored of it. */
const PASSED_ON = [
  ["ArkType's undeclared keys", type(arkEvent), { at: day, event }, { at: day, event }],
  [
    "ArkType's undeclared keys beside a deleted one",
    type({ "+": "delete", ...arkEvent }),
    { at: day, event, password: "secret" },
    { at: day, event },
  ],
  [
    "a union that strips a property of another branch",
    z.object({ at: z.string().transform((text) => new Date(text)), login: eitherKind }),
    { at: day, login: { kind: "b", token: "secret" } },
    { at: day, login: { kind: "b" } },
  ],
  ["a record in a private field", z.record(z.string(), z.unknown()).transform(hide), event, event],
  ["any value in a private field", z.any().transform(hide), event, event],
  [
    "a loose object in a private field",
    z.looseObject({ id: z.string() }).transform(hide),
    event,
    event,
  ],
];

for (const [name, schema, input, stored] of PASSED_ON) {
  Deno.test(`A job stores what its schema passes on: ${name}`, async () => {
    await using db = memory();
    await db.createTables(...jobTables());
    const { jobs, job } = release("job", schema);

    await job.enqueue(db, input);
    assertEquals(JSON.parse((await jobs.list(db))[0].input), stored);
  });
}

const before = z.object({ user: id, unit });
const renamed = z.object({ userId: id });
const rename = ({ user }) => ({ userId: user });

/** A change, the new schema, and what its handler gets for a job of `before`. */
const CHANGES = [
  ["a rename by a union", z.union([renamed, z.object({ user: id }).transform(rename)]), {
    userId: 1,
  }],
  ["a rename by a transform", z.object({ user: id }).transform(rename), { userId: 1 }],
  ["a rename by preprocess()", z.preprocess(rename, renamed), { userId: 1 }],
  ["an object that becomes a list", z.preprocess((value) => [value].flat(), z.array(before)), [{
    user: 1,
    unit: "EUR",
  }]],
  ["a removed field", z.object({ unit }), { unit: "EUR" }],
  ["a removed default", z.object({ user: id }), { user: 1 }],
  ["a changed default", z.object({ unit: z.string().default("USD") }), { unit: "EUR" }],
];

Deno.test("A job runs if the worker's schema accepts it", async () => {
  await using db = memory();
  await db.createTables(...jobTables());
  for (const [name, schema, expected] of CHANGES) {
    await release("job", before).job.enqueue(db, { user: 1 });
    const { jobs, inputs } = release("job", schema);
    await jobs.runDue(db);
    assertEquals(inputs, [expected], name);
  }
});

jobsTest("A job waits for a worker of its `version`", async (db) => {
  const old = release("job", z.any());
  const next = release("job", z.any(), { version: 1 });
  await next.job.enqueue(db, { at, id: 7n, text: "\0\ud800" });
  await old.job.enqueue(db, "first");
  await old.jobs.runDue(db);
  await old.job.enqueue(db, "second");
  await next.jobs.runDue(db);

  assertEquals(old.inputs, ["first"]);
  assertEquals(next.inputs, [{ at, id: 7n, text: "\0\ud800" }, "second"]);
});

jobsTest(
  "Each job of a schedule has its own defaults, also on a retry",
  async (db, jobs, clock) => {
    const keys = [];
    jobs.define("digest", {
      input: z.object({ key: z.string().default(() => crypto.randomUUID()) }),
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
  },
);
