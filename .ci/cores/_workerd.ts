/** Runs a bundle on Cloudflare's workerd, without `nodejs_compat`. */
import { join } from "@std/path";
import { TextLineStream } from "@std/streams";
import { findTool } from "../_tools.ts";

/** Later dates turn on the Node.js modules without a flag. */
const COMPATIBILITY_DATE = "2026-01-01";

function configOf(bundle: string, peer: URL): string {
  return `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [
        (name = "main", worker = (
          modules = [(name = "main.mjs", esModule = embed "${bundle}")],
          compatibilityDate = "${COMPATIBILITY_DATE}",
          bindings = [(name = "GREETING", text = "hello")],
          globalOutbound = "peer",
        )),
        (name = "peer", external = (address = "${peer.host}", http = ())),
      ],
      sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
    );`;
}

/** Serves the bundle while `use` has its URL. Whatever the worker fetches goes to `peer`. */
export async function withWorkerd<Result>(
  folder: string,
  bundle: string,
  peer: URL,
  use: (url: string) => Promise<Result>,
): Promise<Result> {
  Deno.writeTextFileSync(join(folder, "worker.capnp"), configOf(bundle, peer));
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
