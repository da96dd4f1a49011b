/**
 * `boot.ts DATA`: starts a data folder's launcher in the background, unless one holds the folder's
 * lock, and ends once its supervisor listens. Without root both live in a user namespace.
 */

import { CallChain } from "../linux/call_chain.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { rootlessMaps, writeIdMaps } from "../linux/id_maps.ts";
import { NAMESPACE, O, open, pipe, raw, readFile, readText, SIGKILL } from "../linux/sys.ts";
import { denoArguments, ownEnvironment } from "../runtime/deno_command.ts";

const MARK = "groundwork containers, format 1\n";
/** What a user may put into the folder before its first use. */
const SETTINGS = ["daemon.json", "certs.d"];
/** These show that a folder is the engine's even if its lock file was deleted. */
const PARTS = ["containers", "images", "networks.json", "scaffold", "volumes"];
const LOCK_WITHOUT_WAITING = 6;

function boot(data: string): void {
  Deno.mkdirSync(data, { recursive: true, mode: 0o700 });
  // The engine removes what it does not know in its own folder, so it must be sure that this is one.
  const names = [...Deno.readDirSync(data)].map(({ name }) => name);
  const isOurs = names.includes("engine.lock") || PARTS.every((name) => names.includes(name));
  if (names.some((name) => !SETTINGS.includes(name)) && !isOurs) {
    throw new Error("it has other files in it");
  }
  const lock = open(`${data}/engine.lock`, O.RDWR | O.CREAT);
  if (raw("flock", lock.fd, LOCK_WITHOUT_WAITING) < 0) return;
  Deno.chmodSync(data, 0o700);
  const mark = readText(lock.fd);
  if (!MARK.startsWith(mark)) throw new Error("a newer version has made it");
  if (mark !== MARK) Deno.writeTextFileSync(`${data}/engine.lock`, MARK);
  const log = open(`${data}/engine.log`, O.WRONLY | O.CREAT | O.TRUNC | O.APPEND),
    nothing = open("/dev/null");
  const [mapped, sayMapped] = pipe(), [ready, sayReady] = pipe();
  const isRoot = raw("geteuid") === 0;
  const seal = denoArguments(new URL("../runtime/seal.ts", import.meta.url).href);
  const launcher = [
    new URL("./launcher.ts", import.meta.url).href,
    data,
    `${lock.fd}`,
    `${sayReady.fd}`,
    isRoot ? "root" : "rootless",
  ];
  const pid = new CallChain().call("setsid").call("chdir", "/").call("umask", 0o22)
    .call("dup3", nothing.fd, 0, 0).call("dup3", log.fd, 1, 0).call("dup3", log.fd, 2, 0)
    .call("close", sayMapped.fd).call("read", mapped.fd, new Uint8Array(1), 1)
    // Nothing of the caller's may stay open in a process that outlives it.
    .call("close_range", 3, 0x7fffffff, 4).inherit(lock.fd).inherit(sayReady.fd)
    .execute("/proc/self/exe", ["deno", ...seal, ...launcher], ownEnvironment())
    .start(isRoot ? 0 : NAMESPACE.user | NAMESPACE.mount);
  try {
    if (!isRoot) writeIdMaps(pid, rootlessMaps());
  } catch (error) {
    raw("kill", pid, SIGKILL);
    throw error;
  }
  sayMapped.close();
  sayReady.close();
  if (readText(ready.fd) === "") {
    throw new Error(
      readFile(`${data}/engine.log`)?.trim().slice(0, 2_000) || "its supervisor has ended",
    );
  }
}

if (import.meta.main) {
  try {
    boot(Deno.args[0]!);
  } catch (error) {
    console.error(messageOf(error));
    Deno.exit(1);
  }
}
