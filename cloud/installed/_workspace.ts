/**
 * The private temporary folder of a server and its forks. A guard outside this process waits for the end of a
 * pipe, which comes however the process ends. It then ends the programs that `pids/` names, and deletes the folder.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  cpSync,
  existsSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, relative, resolve } from "node:path";
import { isWindows } from "../../_internal/platform.ts";
import { isDeno, runtimePath } from "../../_internal/runtime.ts";
import { ancestorsOf } from "./_expand.ts";
import { prefixOf, type Program } from "./_find_program.ts";

const { process } = globalThis;

/** A user other than this process's. */
export interface Account {
  readonly uid: number;
  readonly gid: number;
}

/** `TERM` goes to the program alone, which lets its children finish. The others go to its whole group. */
export type AbortSignalName = "TERM" | "QUIT" | "KILL";

export const WORKSPACE_PREFIX = "groundwork-real-";

const PIDS_FOLDER = "pids";
/** The guard removes this folder before it ends any program. */
const OPEN_MARK = "open";
/** The path of a Unix socket, for which a server adds 45 bytes, has at most 103. */
const MAX_PARENT_BYTES = 58;
const OTHERS_MAY_ENTER = 0o001;
/** In the order of preference. */
const UNPRIVILEGED_USERS = ["nobody", "daemon"];

/** A file in `pids/` is named `PID.SIGNAL`, and its process leads a group. */
const UNIX_GUARD = `read -r _
rmdir "$GUARDED/${OPEN_MARK}"
signal() {
  found=
  for file in "$GUARDED"/pids/*.*; do
    name=\${file##*/}
    sent=\${1:-\${name#*.}}
    [ "$sent" = TERM ] && group= || group=-
    kill -s "$sent" -- "$group\${name%.*}" && found=1
  done
  [ -n "$found" ]
}
signal
for pause in 1 1 1 1 1 5 10; do signal 0 || break; sleep $pause; done
signal KILL
rm -rf "$GUARDED" || { sleep 1; rm -rf "$GUARDED"; }`;
/** The same for this runtime. PostgreSQL's further processes end by themselves after the first. */
const WINDOWS_GUARD = `import("node:fs").then(({ existsSync, readdirSync, rmSync }) => {
  const root = process.env.GUARDED;
  process.stdin.resume().once("close", () => {
    rmSync(root + "/${OPEN_MARK}", { recursive: true, force: true });
    for (const name of existsSync(root + "/pids") ? readdirSync(root + "/pids") : []) {
      try { process.kill(parseInt(name), "SIGKILL"); } catch {}
    }
    rmSync(root, { recursive: true, force: true, maxRetries: 20 });
  });
});`;

/** PostgreSQL refuses to run as root, and no server that a test commands should. */
function findAccount(): Account | undefined {
  if (process.getuid?.() !== 0) return undefined;

  const users = readFileSync("/etc/passwd", "utf8").split("\n").map((line) => line.split(":"));
  for (const wanted of UNPRIVILEGED_USERS) {
    const [, , uid, gid] = users.find(([name]) => name === wanted) ?? [];
    if (Number(uid) > 0) return { uid: Number(uid), gid: Number(gid) };
  }
  throw new Error("as root it needs the user nobody, which /etc/passwd lacks");
}

/** A link is followed from its own folder, so the way to it counts as much as the way to its target. */
export function isOpenToOthers(path: string): boolean {
  const parts = ancestorsOf(resolve(path)).flatMap((part) => ancestorsOf(realpathSync(part)));
  return parts.every((part) => statSync(part).mode & OTHERS_MAY_ENTER);
}

function chooseParent(account: Account | undefined): string {
  const usual = tmpdir();
  if (isWindows()) return usual;

  const isShort = new TextEncoder().encode(usual).length <= MAX_PARENT_BYTES;
  // libpq would take a folder with a comma for a list of hosts.
  const suitsSockets = isShort && !usual.includes(",");
  return suitsSockets && (account === undefined || isOpenToOthers(usual)) ? usual : "/tmp";
}

function startGuard(root: string): ChildProcess {
  const [program, ...args] = isWindows()
    ? [runtimePath(), isDeno() ? "eval" : "--eval", WINDOWS_GUARD]
    : ["/bin/sh", "-c", UNIX_GUARD];
  const guard = spawn(program!, args, {
    cwd: join(root, ".."),
    // A test runner's options would load its transpiler and its debugger.
    env: { ...process.env, NODE_OPTIONS: "", GUARDED: root },
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
    windowsHide: true,
  });
  guard.stdin!.on("error", () => {});
  // Deno kills the children of a thread that ends, unless they are unreferenced.
  guard.unref();
  return guard;
}

export function removeFolder(path: string): void {
  rmSync(path, { recursive: true, force: true, maxRetries: 5 });
}

export class Workspace implements AsyncDisposable {
  readonly root: string;
  /** The user of its programs and the owner of their files, if this process is root. */
  readonly account: Account | undefined;
  /** Only the server that has made the folder has it. */
  readonly #guard: ChildProcess | undefined;

  private constructor(root: string, account: Account | undefined, guard?: ChildProcess) {
    this.root = root;
    this.account = account;
    this.#guard = guard;
  }

  static async create(): Promise<Workspace> {
    const account = findAccount();
    const root = mkdtempSync(join(chooseParent(account), WORKSPACE_PREFIX));
    try {
      mkdirSync(join(root, PIDS_FOLDER), { mode: 0o700 });
      mkdirSync(join(root, OPEN_MARK));
      // The account may pass through to its own folders, and list nothing.
      if (account !== undefined) chmodSync(root, 0o711);
      const guard = startGuard(root);
      await once(guard, "spawn");
      return new Workspace(root, account, guard);
    } catch (error) {
      removeFolder(root);
      throw error;
    }
  }

  /** Returns the workspace of another server, for a fork that ends before that server does. */
  static join(root: string): Workspace {
    return new Workspace(root, findAccount());
  }

  /** Whether its guard is ending the programs, such as the forks of a server that has stopped. */
  get isClosing(): boolean {
    return !existsSync(join(this.root, OPEN_MARK));
  }

  /** Makes an empty folder that only its programs and this process can enter. */
  makeFolder(): string {
    const folder = mkdtempSync(join(this.root, "d"));
    this.handOver(folder);
    return folder;
  }

  /** Gives a file or a folder that this process has made to the user of the programs. */
  handOver(path: string): void {
    if (this.account !== undefined) lchownSync(path, this.account.uid, this.account.gid);
  }

  writeFile(path: string, contents: string | Uint8Array): void {
    writeFileSync(path, contents, { mode: 0o600 });
    this.handOver(path);
  }

  /** Returns a program that the account can run. One below a private folder, such as `/root`, is copied. */
  bringWithinReach(program: Program): Program {
    if (this.account === undefined || isOpenToOthers(program.path)) return program;

    const real = { ...program, path: realpathSync(program.path) };
    const target = isOpenToOthers(real.path) ? real.path : this.#copyInstallation(real);
    if (basename(target) === basename(program.path)) return { ...program, path: target };

    // Redis decides by its name what it does. A link beside the file keeps the way to its modules.
    const beside = join(target, "..", basename(program.path));
    if (existsSync(beside) && realpathSync(beside) === realpathSync(target)) {
      return { ...program, path: beside };
    }

    const link = join(this.root, basename(program.path));
    symlinkSync(target, link);
    return { ...program, path: link };
  }

  /** Returns the path of the program in the copy. */
  #copyInstallation(program: Program): string {
    const prefix = prefixOf(program);
    const copy = join(this.root, "program");
    const parts = prefix === join(program.path, "..") ? ["."] : ["bin", "lib", "share"];
    for (const part of parts.filter((part) => existsSync(join(prefix, part)))) {
      cpSync(join(prefix, part), join(copy, part), { recursive: true, verbatimSymlinks: true });
    }
    chmodSync(copy, 0o755);
    return join(copy, relative(prefix, program.path));
  }

  /** Has a process get a signal if this one is killed, until the result is disposed of. */
  guard(pid: number, signal: AbortSignalName): Disposable {
    const path = join(this.root, PIDS_FOLDER, `${pid}.${signal}`);
    writeFileSync(path, "");
    return { [Symbol.dispose]: () => rmSync(path, { force: true }) };
  }

  /** If it has made the folder: ends the programs that still run, and deletes all. */
  async [Symbol.asyncDispose](): Promise<void> {
    const guard = this.#guard;
    if (guard === undefined) return;

    if (guard.exitCode === null && guard.signalCode === null) {
      guard.ref();
      guard.stdin!.end();
      await once(guard, "exit");
    }
    removeFolder(this.root);
  }
}
