/** Gives the original Redis the keys that a serial run would have left in it. */
import { HOSTNAME } from "../host/container_spec.ts";
import { OwnUse, RedisSession } from "../services/redis/internal.ts";

/** A running Redis. */
export interface RedisPlace {
  readonly port: number;
  readonly password?: string | undefined;
}

async function ask(session: RedisSession, commands: readonly string[][]): Promise<unknown[]> {
  const replies = await session.ask(commands);
  // An error is the only kind of reply with a message.
  const refusal = replies.find((reply) => reply instanceof Object && "message" in reply);
  if (refusal !== undefined) throw new Error((refusal as { message: string }).message);
  return replies;
}

async function listKeys(session: RedisSession, database: string): Promise<Set<string>> {
  const [, keys] = await ask(session, [["SELECT", database], ["KEYS", "*"]]);
  return new Set(keys as string[]);
}

async function copyKeys(from: RedisSession, to: RedisSession, keys: string[]): Promise<void> {
  const values = await ask(from, keys.map((key) => ["DUMP", key])) as (string | null)[];
  const ttlsMs = await ask(from, keys.map((key) => ["PTTL", key]));
  const commands = keys.flatMap((key, at) => {
    const ttlMs = Number(ttlsMs[at]);
    const isLive = values[at] !== null && (ttlMs === -1 || ttlMs > 0);
    return isLive ? [["RESTORE", key, String(Math.max(ttlMs, 0)), values[at]!, "REPLACE"]] : [];
  });
  await ask(to, commands);
}

/** Adds the keys that a fork has gained to the original, and deletes those that a fork has lost. */
export async function gatherKeys(
  original: RedisPlace,
  forks: readonly RedisPlace[],
): Promise<void> {
  const sessions: RedisSession[] = [];
  try {
    const databases = new Set<string>();
    for (const { port, password } of [original, ...forks]) {
      const login = password === undefined ? {} : { password };
      const address = { hostname: HOSTNAME, port, ...login, ownUse: new OwnUse() };
      sessions.push(await RedisSession.to(address, Infinity));
      for (const name of (await sessions.at(-1)!.info("keyspace")).keys()) {
        if (/^db\d+$/.test(name)) databases.add(name.slice("db".length));
      }
    }

    const [target, ...sources] = sessions as [RedisSession, ...RedisSession[]];
    for (const database of databases) {
      const before = await listKeys(target, database);
      for (const source of sources) {
        const after = await listKeys(source, database);
        await copyKeys(source, target, [...after].filter((key) => !before.has(key)));
        await ask(target, [...before].filter((key) => !after.has(key)).map((key) => ["DEL", key]));
      }
    }
  } finally {
    for (const session of sessions) session[Symbol.dispose]();
  }
}
