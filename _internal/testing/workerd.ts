import { assert } from "@std/assert";
import { STD_FLAGS } from "./deno.ts";
import { freePort } from "./free_port.ts";
import { until } from "./until.ts";

/** Every `fetch()` of the worker goes to the worker itself. */
const configFor = (port: number) =>
  `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "main", worker = (
    modules = [(name = "app.js", esModule = embed "app.js")],
    compatibilityDate = "2026-01-01",
    bindings = [(name = "NAME", text = "shop")],
    globalOutbound = "main"
  ))],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")]
);`;

/** Bundles a module, and serves it on workerd without `nodejs_compat`. */
export async function startWorkerd(
  executable: string,
  entry: string,
): Promise<AsyncDisposable & { url: string }> {
  await using cleanUp = new AsyncDisposableStack();
  const cwd = cleanUp.adopt(
    Deno.makeTempDirSync(),
    (path) => Deno.remove(path, { recursive: true }),
  );
  const args = ["bundle", "--platform=browser", ...STD_FLAGS, "-o", `${cwd}/app.js`, entry];
  const { success, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  assert(success, new TextDecoder().decode(stderr));

  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  Deno.writeTextFileSync(`${cwd}/config.capnp`, configFor(port));
  const child = cleanUp.use(
    new Deno.Command(executable, { args: ["serve", "config.capnp"], cwd }).spawn(),
  );
  // After SIGTERM it would wait for idle connections.
  cleanUp.defer(() => child.kill("SIGKILL"));
  await until(() => fetch(url).then((response) => response.text(), () => false));
  return Object.assign(cleanUp.move(), { url });
}
