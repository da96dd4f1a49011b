// Moves money in twenty sessions until it is killed, and prints the number of each acknowledged transfer.
import { Engine } from "../mod.ts";

const engine = await Engine.open(Deno.args[0]);
await Promise.all(Array.from({ length: 20 }, async (_, client) => {
  const session = engine.session();
  for (let i = 0; i < 1000; i++) {
    await session.query("begin");
    await session.query("update accounts set balance = balance - 1 where id = $1", [client % 5]);
    await session.query("update accounts set balance = balance + 1 where id = $1", [5 + i % 5]);
    const { rows } = await session.query("insert into transfers default values returning id");
    await session.query("commit");
    console.log(String(rows[0]!.id));
  }
}));
