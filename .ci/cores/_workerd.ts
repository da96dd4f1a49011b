/** Runs a bundle on Cloudflare's workerd. */
import { join } from "@std/path";
import { TextLineStream } from "@std/streams";
import { findTool } from "../_tools.ts";

/** Later dates turn on the Node.js modules without a flag. */
const COMPATIBILITY_DATE = "2026-01-01";

/** The servers that a worker may reach. */
export interface Peers {
  /** Whatever the worker fetches goes here. */
  http: URL;
  /** With it, the worker has `nodejs_compat`, and this server as the binding `HYPERDRIVE`. */
  postgres?: URL;
}

function configOf(bundle: string, { http, postgres }: Peers): string {
  const bindings = ['(name = "GREETING", text = "hello")'];
  const services = [`(name = "peer", external = (address = "${http.host}", http = ()))`];
  if (postgres !== undefined) {
    bindings.push(`(name = "HYPERDRIVE", hyperdrive = (
      designator = "postgres", scheme = "postgres", database = "${postgres.pathname.slice(1)}",
      user = "${postgres.username}", password = "${postgres.password}",
    ))`);
    services.push(`(name = "postgres", external = (address = "${postgres.host}", tcp = ()))`);
  }

  return `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [
        (name = "main", worker = (
          modules = [(name = "main.mjs", esModule = embed "${bundle}")],
          compatibilityDate = "${COMPATIBILITY_DATE}",
          compatibilityFlags = [${postgres === undefined ? "" : '"nodejs_compat"'}],
          bindings = [${bindings.join(", ")}],
          globalOutbound = "peer",
        )),
        ${services.join(", ")},
      ],
      sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
    );`;
}

/** Serves the bundle while `use` has its URL. */
export async function withWorkerd<Result>(
  folder: string,
  bundle: string,
  peers: Peers,
  use: (url: string) => Promise<Result>,
): Promise<Result> {
  Deno.writeTextFileSync(join(folder, "worker.capnp"), configOf(bundle, peers));
  const child = new Deno.Command(await findTool("workerd"), {
    args: ["serve", "worker.capnp", "--control-fd=1"],
    cwd: folder,
    stdin: "null",
    stdout: "piped",
  }).spawn();
  const lines = child.stdout.pipeThrough(new TextDecoderStream()).pipeThrough(new TextLineStream())
    .getReader();
  const { value: listening } = await lines.read();
  if (listening === undefined) throw new Error("workerd has ended before it listened");

  try {
    return await use(`http://127.0.0.1:${JSON.parse(listening).port}`);
  } finally {
    // After SIGTERM it would wait for idle connections.
    child.kill("SIGKILL");
    await child.status;
    await lines.cancel();
  }
}
