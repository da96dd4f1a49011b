// @ts-nocheck: tests need no type annotations
// Needs Deno: Node.js lacks Temporal.
import { assertEquals, assertRejects } from "@std/assert";
import * as orm from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const { between, eq, gt, inArray, sql, table } = orm;

const ZONED = Temporal.ZonedDateTime.from("2025-01-15T11:00:00.123456+01:00[Europe/Berlin]");
const DAY = ZONED.toPlainDate();
const VALUES = {
  ZonedDateTime: ZONED,
  Instant: ZONED.toInstant(),
  PlainDate: DAY.withCalendar("gregory"),
  PlainTime: ZONED.toPlainTime(),
  PlainDateTime: ZONED.toPlainDateTime(),
  PlainYearMonth: DAY.toPlainYearMonth(),
  PlainMonthDay: DAY.toPlainMonthDay(),
  Duration: Temporal.Duration.from("P1DT2H"),
};

const moment = (read) => ({ Instant: read, ZonedDateTime: read });
const IN_MS = new Date("2025-01-15T10:00:00.123Z");

/** Each column, with the classes that it takes and what it then returns. */
const COLUMNS = [
  [orm.date(), { PlainDate: "2025-01-15" }],
  [orm.time(), { PlainTime: "11:00:00.123456" }],
  // PostgreSQL, too, assigns a time of day to an interval.
  [orm.interval(), { Duration: "P1DT2H", PlainTime: "PT11H0.123456S" }],
  [orm.instant(), moment("2025-01-15T10:00:00.123456Z")],
  [orm.timestamp(), moment(IN_MS)],
  [orm.timestamp({ format: "milliseconds" }), moment(IN_MS)],
  [orm.timestamp({ format: "offset" }), moment(IN_MS)],
  [orm.text(), {}],
  [orm.integer(), {}],
];

Deno.test("The ORM's tests know every class of Temporal", () => {
  const classes = Object.getOwnPropertyNames(Temporal).filter((name) => name !== "Now");
  assertEquals(Object.keys(VALUES).sort(), classes.sort());
});

databaseTest(
  "A column takes the classes of Temporal that it stands for, and no other",
  async (db) => {
    let count = 0;
    for (const [column, taken] of COLUMNS) {
      for (const [name, value] of Object.entries(VALUES)) {
        const isTaken = name in taken;
        const t = table(`t${count++}`, {
          value: column,
          ...isTaken && { preset: column.default(value), made: column.defaultWith(() => value) },
        });
        await db.createTables(t);
        const insert = async () => await db.insert(t).values({ value }).returning().first();
        if (!isTaken) {
          assertEquals(
            (await assertRejects(
              insert,
              undefined,
              undefined,
              `${name} as ${column.definition.kind}`,
            )).code,
            "bad_value",
            name,
          );
          continue;
        }

        const read = taken[name];
        assertEquals(await insert(), { value: read, preset: read, made: read }, name);
        assertEquals(await db.update(t).set({ value }).where(eq(t.value, value)).run(), 1);
        const countOf = async (condition) =>
          (await db.select().from(t).where(condition).find()).length;
        const conditions = [
          inArray(t.value, [value]),
          between(t.value, value, value),
          gt(t.value, value),
        ];
        assertEquals(await Promise.all(conditions.map(countOf)), [1, 1, 0], name);
      }
    }
  },
);

databaseTest("A negative duration is read with a sign on each part", async (db) => {
  const t = table("delays", { late: orm.interval() });
  await db.createTables(t);
  const late = Temporal.Duration.from("-P2DT3H");
  assertEquals(await db.insert(t).values({ late }).returning().first(), { late: "P-2DT-3H" });
});

databaseTest("`sql` takes a day, a time, a moment and a duration of Temporal", async (db) => {
  const t = table("talks", {
    day: orm.date(),
    days: orm.date().array(),
    start: orm.time(),
    at: orm.instant(),
    createdAt: orm.timestamp(),
    length: orm.interval(),
  });
  await db.createTables(t);
  const whole = Temporal.Instant.fromEpochMilliseconds(IN_MS.valueOf());
  const { PlainTime: start, Duration: length } = VALUES;
  const talk = { day: DAY, days: [DAY], start, at: ZONED, createdAt: whole, length };
  assertEquals((await db.insert(t).values(talk).returning().first()).days, ["2025-01-15"]);

  const conditions = [
    sql`${t.day} = ${DAY}`,
    sql`${t.start} = ${start}`,
    sql`${t.at} = ${ZONED}`,
    sql`${t.at} > ${whole}`,
    eq(t.createdAt, whole),
    sql`${t.length} = ${length}`,
    sql`${t.length} > ${Temporal.Duration.from({ hours: 3 })}`,
    sql`day = ${DAY}`,
  ];
  for (const [index, condition] of conditions.entries()) {
    assertEquals((await db.select().from(t).where(condition).find()).length, 1, `${index}`);
  }
  assertEquals(await db.select({ day: orm.value(DAY) }).from(t).find(), [{ day: "2025-01-15" }]);

  for (const name of ["PlainDateTime", "PlainYearMonth", "PlainMonthDay"]) {
    const error = await assertRejects(async () => await db.query(sql`select ${VALUES[name]}`));
    assertEquals([error.code, error.message.includes(name)], ["bad_value", true]);
  }
});
