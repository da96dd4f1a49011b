/** Caddy and ngtcp2's example client, on this machine's loopback address only. */
import { join } from "@std/path";
import { delay } from "@std/async";
import { freePort } from "../../_internal/testing/free_port.ts";

/** Runs `gtlsclient`, and returns its log. */
export async function gtlsclient(port: number, path: string, ...flags: string[]): Promise<string> {
  const url = `https://localhost:${port}${path}`;
  const args = ["--exit-on-all-streams-close", ...flags, "127.0.0.1", String(port), url];
  const { success, stderr } = await new Deno.Command("gtlsclient", { args }).output();
  const log = new TextDecoder().decode(stderr);
  if (!success) throw new Error(`gtlsclient failed: ${log.slice(-2_000)}`);
  return log;
}

/** Starts Caddy with its state in a folder. It has no admin port, and asks no authority. */
export async function startCaddy(
  folder: string,
  tls: { cert: string; key: string },
  directives: string,
): Promise<AsyncDisposable & { port: number; pid: number; ended: Promise<unknown> }> {
  const port = freePort();
  const [pem, config] = [join(folder, "caddy.pem"), join(folder, "Caddyfile")];
  await Deno.writeTextFile(pem, tls.cert + tls.key);
  const global = "{\nadmin off\nauto_https off\nocsp_stapling off\n}";
  const site = `https://:${port} {\nbind 127.0.0.1\ntls "${pem}" "${pem}"\n${directives}\n}`;
  await Deno.writeTextFile(config, `${global}\n${site}\n`);
  const child = new Deno.Command("caddy", {
    args: ["run", "--config", config],
    env: { XDG_DATA_HOME: folder, XDG_CONFIG_HOME: folder },
    stdout: "null",
    stderr: "piped",
  }).spawn();
  let log = "";
  let hasEnded = false;
  const ended = (async () => {
    for await (const text of child.stderr.pipeThrough(new TextDecoderStream())) log += text;
    await child.status;
    hasEnded = true;
  })();
  while (!log.includes("serving initial configuration")) {
    if (hasEnded) throw new Error(`Caddy did not start: ${log}`);
    await delay(20);
  }
  const stop = async () => {
    child.kill("SIGKILL");
    await ended;
  };
  return { port, pid: child.pid, ended, [Symbol.asyncDispose]: stop };
}
