// @ts-nocheck: tests need no type annotations
/** A program that reads all accounts, and then overwrites one that has changed and one that has not. */
import { eq, integer, open, outsideTransaction, table, text } from "../mod.ts";

const notes = Object.fromEntries([..."abcdefgh"].map((name) => [name, text()]));
const accounts = table("accounts", { id: integer().primaryKey(), credit: integer(), ...notes });

await using db = open(Deno.args[0]);
await db.createTables(accounts);
await db.script(`INSERT INTO accounts SELECT n, 100, ${Array(8).fill("'note ' || n")}
  FROM generate_series(1, 100000) n`);

await db.transaction(async (tx) => {
  const all = await tx.select().from(accounts).find();
  await tx.select().from(accounts).first();
  await outsideTransaction(() => db.script("UPDATE accounts SET credit = 150 WHERE id = 1"));

  const charge = (id) =>
    tx.update(accounts).set({ credit: 97 }).where(eq(accounts.id, id)).run()
      .catch((error) => error.code);
  console.log(JSON.stringify([await charge(1), await charge(2), all.length]));
});
