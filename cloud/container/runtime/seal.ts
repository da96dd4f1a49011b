/**
 * Runs a module in a Deno whose executable cannot be written. Until `execve()` a container's process
 * is that Deno, and an image could reach the file through `/proc/self/exe` (CVE-2019-5736).
 *
 * As a program: `seal.ts MODULE ARGUMENTS…`.
 */
import {
  AT,
  check,
  Fd,
  memoryFile,
  MS,
  O,
  open,
  raw,
  stat,
  stringList,
  sys,
  words,
} from "../linux/sys.ts";
import { denoArguments, ownEnvironment, QUIET } from "./deno_command.ts";

function sealedExecutable(): Fd {
  const OPEN_TREE_CLONE = 1, F_ADD_SEALS = 1033, ALL_SEALS = 15;
  const file = open("/proc/self/exe");
  const mount = new Fd(raw("open_tree", file.fd, "", OPEN_TREE_CLONE | AT.EMPTY_PATH | O.CLOEXEC));
  if (raw("mount_setattr", mount.fd, "", AT.EMPTY_PATH, words(MS.RDONLY, 0, 0, 0), 32) === 0) {
    return mount;
  }
  if (stat(file.fd)!.uid !== raw("geteuid") && raw("faccessat", AT.CWD, file.path, 2) < 0) {
    return file;
  }
  const copy = memoryFile("deno", "");
  while (sys("sendfile", copy.fd, file.fd, 0, 1 << 30) > 0);
  sys("fcntl", copy.fd, F_ADD_SEALS, ALL_SEALS);
  return copy;
}

/** Replaces this process. */
export function executeSealed(module: string, args: readonly string[]): never {
  const argv = stringList([
    "deno",
    ...denoArguments(module, QUIET),
    ...args,
  ]);
  const result = raw(
    "execveat",
    sealedExecutable().fd,
    "",
    argv,
    stringList(ownEnvironment()),
    AT.EMPTY_PATH,
  );
  throw check("start Deno", result);
}

if (import.meta.main) executeSealed(Deno.args[0]!, Deno.args.slice(1));
