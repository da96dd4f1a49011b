// @ts-nocheck: tests need no type annotations
/** The keys with which releases have recorded a namespace's encodings, beside its entries. */
import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  factsOf,
  newFixture,
  recordFixtures,
  saveFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { DatabaseOptionsError } from "../../kv/mod.ts";
import { ShardedCluster } from "./mod.ts";

const FIXTURES = { folder: new URL("./testdata/folders/encodings/", import.meta.url), format: 1 };
const ACCOUNTS = { keyEncoding: "utf8", valueEncoding: "number" };

recordFixtures("encodings of a cluster", async () => {
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using db = await cluster.connect();
  await db.namespace("accounts", ACCOUNTS).put("ada", 1.5);

  // Iterators leave the record out.
  const entries = [];
  for (const key of ["!accounts!#encodings", "!accounts!=ada"]) {
    entries.push({ key, base64: Buffer.from(await db.get(Buffer.from(key))).toString("base64") });
  }
  saveFixture(newFixture(FIXTURES), {}, entries);
});

ifAllowed.test("a stored record of encodings admits its own, and refuses others", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    await using cluster = await ShardedCluster.start({ stores: 1 });
    await using db = await cluster.connect();
    for (const { key, base64 } of factsOf(fixture)) {
      await db.put(Buffer.from(key), Buffer.from(base64, "base64"));
    }

    for (const other of [{ keyEncoding: "tuple" }, { valueEncoding: "utf8" }]) {
      const read = () =>
        Array.fromAsync(db.namespace("accounts", { ...ACCOUNTS, ...other }).iterator());
      await assertRejects(read, DatabaseOptionsError);
    }
    const accounts = db.namespace("accounts", ACCOUNTS);
    await accounts.put("alan", 2);
    assertEquals(await Array.fromAsync(accounts.iterator()), [["ada", 1.5], ["alan", 2]]);
  }));
