/** The databases that suites are run on. */
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { Engine, EngineServer } from "../mod.ts";
import type { Target } from "./suite.ts";

/** A new engine behind a server. It may read the files under `folder`. */
export async function openEngine(folder: string, version = 15): Promise<Target> {
  await using stack = new AsyncDisposableStack();
  const engine = stack.use(
    await Engine.open(undefined, { readableFolders: [folder], database: "regression", version }),
  );
  const { url } = stack.use(await EngineServer.start({ engine, port: 0 }));
  return Object.assign(stack.move(), { url });
}

/** A temporary database on another server, to check the runners and to compare times. */
export async function openDatabase(serverUrl: string): Promise<Target> {
  await using stack = new AsyncDisposableStack();
  const admin = stack.use(await PostgresConnection.connect(serverUrl));
  const name = `suite_${crypto.randomUUID().replaceAll("-", "")}`;
  await admin.script(`CREATE DATABASE ${name}`);
  stack.defer(async () => void await admin.script(`DROP DATABASE ${name} WITH (FORCE)`));
  return Object.assign(stack.move(), {
    url: Object.assign(new URL(serverUrl), { pathname: `/${name}` }).href,
  });
}
