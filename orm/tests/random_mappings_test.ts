// @ts-nocheck Tables and expressions are made at run time.
/** A column's type holds in every feature, whatever its mapping and its collation. */
import { assertEquals } from "@std/assert";
import { RefusalCounter } from "../../_internal/testing/refusals.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import * as columns from "../column.ts";
import * as expressions from "../expressions.ts";
import * as orm from "../mod.ts";
import * as relations from "../relations.ts";
import { Choices, NUMBER_MAPPINGS, WRAPPERS } from "../testdata/column_mappings.ts";
import { databaseTest } from "../testdata/databases.ts";
import { ARITHMETIC_SEEDS, checkArithmetic } from "../testdata/random_arithmetic.ts";
import { checkKeyForms, KEY_FORM_SEEDS, KEY_FORMS } from "../testdata/random_key_forms.ts";
import {
  addCollations,
  checkRelations,
  COLLATIONS,
  RELATION_SEEDS,
} from "../testdata/random_relations.ts";
import { checkWrappedValues } from "../testdata/random_wrapped_values.ts";
import * as arithmetic from "../values/arithmetic.ts";
import { dateAdd, dateSubtract, dateTrunc } from "../values/dates.ts";

const REFUSED_READS_PERCENT = 19.2;
const REFUSED_ARITHMETIC_PERCENT = 9.6;

/** These take conditions, orders, a plain text or nothing, or only prepare another's operand. */
const WITHOUT_COLUMN = [
  "and",
  "or",
  "optionalOr",
  "not",
  "now",
  "escapeLike",
  "orderList",
  "comparable",
];

/** The functions, other than classes, that some modules export. */
const functionsOf = (...modules) =>
  modules.flatMap(Object.keys).filter((name) => /^[a-z]/.test(name));

const typesOn = ({ dialect }) =>
  functionsOf(columns).filter((name) => name !== "dynamic" || dialect.name === "sqlite");

function assertCovered(covered, names) {
  if (IS_SHORT_FORM) assertEquals(names.filter((name) => !covered.has(name)), [], "Never drawn");
}

databaseTest("A relation gives the rows that a join finds (seeded)", async (db) => {
  await addCollations(db);
  const covered = new Set();
  for (const seed of drawSeeds(RELATION_SEEDS[db.dialect.name])) {
    const [fault] = await checkRelations(orm, db, new Choices(seed, covered));
    assertEquals(fault?.actual, fault?.expected, `seed ${seed}: ${fault?.text}`);
  }

  const methods = Object.getOwnPropertyNames(orm.Schema.prototype);
  assertCovered(covered, [
    ...functionsOf(relations),
    ...methods.filter((name) => name !== "constructor"),
    ...typesOn(db),
    ...Object.keys(WRAPPERS),
    ...COLLATIONS[db.dialect.name],
  ]);
}, { onEngine: false });

databaseTest(
  "A relation pairs keys that store one value in different ways (seeded)",
  async (db) => {
    const covered = new Set();
    const refusals = new RefusalCounter("reads of relations");
    for (const seed of drawSeeds(KEY_FORM_SEEDS)) {
      const [fault] = await checkKeyForms(orm, db, new Choices(seed, covered), refusals);
      assertEquals(fault?.actual, fault?.expected, `seed ${seed}: ${fault?.text}`);
    }

    refusals.check(REFUSED_READS_PERCENT);
    assertCovered(covered, KEY_FORMS.flatMap(({ forms }) => forms.map(({ name }) => name)));
  },
  { onEngine: false },
);

databaseTest("An expression on a mapped column gives the program's values (seeded)", async (db) => {
  const covered = new Set();
  const refusals = new RefusalCounter("calculations on mapped columns");
  for (const seed of drawSeeds(ARITHMETIC_SEEDS)) {
    const [fault] = await checkWrappedValues(
      { ...orm, ...expressions },
      db,
      new Choices(seed, covered),
    );
    assertEquals(fault?.actual, fault?.expected, `seed ${seed}: ${fault?.text}`);

    for (const result of await checkArithmetic(orm, db, new Choices(seed, covered))) {
      const { outcome, mayRefuse, actual, expected, text } = result;
      refusals.count({ isRefused: outcome === "refused" });
      if (outcome === "right" || (outcome === "refused" && mayRefuse)) continue;
      assertEquals(
        { outcome, actual },
        { outcome: "right", actual: expected },
        `seed ${seed}: ${text}`,
      );
    }
  }

  refusals.check(REFUSED_ARITHMETIC_PERCENT);
  assertCovered(covered, [
    ...functionsOf(expressions, arithmetic, { dateAdd, dateSubtract, dateTrunc }).filter((name) =>
      !WITHOUT_COLUMN.includes(name)
    ),
    ...typesOn(db),
    ...Object.keys({ ...WRAPPERS, ...NUMBER_MAPPINGS }),
  ]);
}, { onEngine: false });
