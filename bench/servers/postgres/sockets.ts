/** Prepared point reads over TCP on 127.0.0.1, by `pgbench`, from the engine and from PostgreSQL. */
import { Engine, EngineServer } from "../../../servers/postgres/mod.ts";
import { cluster, unavailable } from "../../../orm/postgres/_test_cluster.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";

const SEED = `create table users (id int primary key, name text, age int);
  insert into users select i, 'user ' || i, i % 90 from generate_series(0, 9999) i; analyze`;
const SCRIPT = "\\set id random(0, 9999)\nselect name, age from users where id = :id;\n";
const ROUNDS = 5, READS = 20_000;

async function readsPerSecond(url: string, clients: number): Promise<number> {
  const child = new Deno.Command("pgbench", {
    args: ["-n", "-M", "prepared", "-t", `${READS / clients}`, "-c", `${clients}`, "-f", "-", url],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  await new Blob([SCRIPT]).stream().pipeTo(child.stdin);
  return Number(/^tps = (\S+)/m.exec(new TextDecoder().decode((await child.output()).stdout))![1]);
}

/** The best of some alternating rounds, in milliseconds a read. */
export async function* socketReads(): AsyncIterable<{ clients: number; times: number[] }> {
  if (unavailable !== undefined) return console.error(`No reads over a socket: ${unavailable}`);
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine, port: 0 });
  const urls = [server.url, await cluster.createDatabase()];
  for (const url of urls) {
    await using connection = await PostgresConnection.connect(url);
    await connection.script(SEED);
  }
  for (const clients of [8, 1]) {
    const times = [Infinity, Infinity];
    for (let i = 0; i < 2 * ROUNDS; i++) {
      times[i % 2] = Math.min(times[i % 2]!, 1000 / await readsPerSecond(urls[i % 2]!, clients));
    }
    yield { clients, times };
  }
}
