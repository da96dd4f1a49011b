import "../testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { dirname, join } from "@std/path";
import { spawnSync } from "node:child_process";
import ts from "npm:typescript@5.9.3";
import { temporaryFolder } from "../testing/folders.ts";
import { isLocked, lockFile, type StorageLock } from "./lock_file.ts";

const works = (command: string, ...args: string[]) => spawnSync(command, args).status === 0;
const CONTAINER = ["unshare", "-Urpfn", "--kill-child"];
const NO_CHILDREN = ["--experimental-permission", "--allow-fs-read=*", "--allow-fs-write=*"];
const ignore = Deno.build.os === "windows" || !works("node", "--version");

/** Tries the lock as its mode says, prints the results, and waits for its input to end. */
const PROGRAM = `
  import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
  import { once } from "node:events";
  import "./node/features.js";
  import { Deno } from "./node/deno.js";
  globalThis.Deno = Deno;
  const { holdAsReader, lockFile } = await import("./disk/lock_file.js");
  const [path, mode] = workerData ?? process.argv.slice(2);
  const take = () => lockFile(path, { excludeLevelDb: true });
  const show = (lock) => typeof lock === "object" ? "taken" : "held";
  if (mode === "refused") {
    const tries = [take, () => lockFile(path, { optional: true }), () => holdAsReader(path)];
    const results = tries.map(async (run) => show(run())).map((result) => result.catch(String));
    console.log((await Promise.all(results)).join("|"));
    process.stdin.resume();
  } else if (!isMainThread) parentPort.postMessage(show(take()));
  else {
    const lock = take();
    const results = [show(lock)];
    if (mode === "worker") {
      const worker = new Worker(new URL(import.meta.url), { workerData: [path] });
      results.push(show(take()), ...await once(worker, "message"));
    }
    if (mode === "again") results.push((lock.release(), show(take())));
    console.log(results.join());
    process.stdin.resume();
  }`;

let compiled: Map<string, string> | undefined;

/** Returns the lock's modules as JavaScript for Node.js, by their paths. */
function compileLock(): Map<string, string> {
  const modules = new Map<string, string>();
  const files = new Set(["node/features.ts", "node/deno.ts", "disk/lock_file.ts"]);
  for (const file of files) {
    const source = Deno.readTextFileSync(join(import.meta.dirname!, "..", file));
    const { outputText } = ts.transpileModule(source, {
      compilerOptions: { target: ts.ScriptTarget.ES2023, rewriteRelativeImportExtensions: true },
    });
    for (const [, name] of outputText.matchAll(/(?:from|import) "(\.[^"]+)\.js"/g)) {
      files.add(join(dirname(file), `${name}.ts`));
    }
    modules.set(file.replace(/ts$/, "js"), outputText.replaceAll('"@std/path"', '"node:path"'));
  }
  return modules;
}

/** A folder with a lock file, and with the lock's source files compiled for Node.js. */
class Rig implements AsyncDisposable {
  readonly folder = Deno.makeTempDirSync();
  readonly path = join(this.folder, "LOCK");
  readonly #children = new Set<Deno.ChildProcess>();

  constructor() {
    for (const [file, text] of compiled ??= compileLock()) {
      const target = join(this.folder, file);
      Deno.mkdirSync(dirname(target), { recursive: true });
      Deno.writeTextFileSync(target, text);
    }
    Deno.writeTextFileSync(join(this.folder, "package.json"), '{ "type": "module" }');
    Deno.writeTextFileSync(join(this.folder, "main.js"), PROGRAM);
  }

  /** Starts the program, and returns its results. */
  async node(mode = "once", command = ["node"]): Promise<string> {
    const child = new Deno.Command(command[0]!, {
      args: [...command.slice(1), "--no-warnings", join(this.folder, "main.js"), this.path, mode],
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    this.#children.add(child);
    const output = child.stdout.getReader();
    const { value } = await output.read();
    await output.cancel();
    return new TextDecoder().decode(value).trim();
  }

  async killAll(): Promise<void> {
    for (const child of this.#children) {
      child.kill("SIGKILL");
      await child.stdin.close();
      await child.status;
    }
    this.#children.clear();
  }

  take(): StorageLock {
    const lock = lockFile(this.path);
    assert(typeof lock === "object", `the lock is held by process ${lock}`);
    return lock;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.killAll();
    Deno.removeSync(this.folder, { recursive: true });
  }
}

Deno.test(
  "`lockFile()` holds between Deno and Node.js, and ends with a killed holder",
  { ignore },
  async () => {
    await using rig = new Rig();
    const lock = rig.take();
    assertEquals(await rig.node(), "held");
    lock.release();
    // The file still has the ID of this process, which is running.
    assertEquals(await rig.node("again"), "taken,taken");
    assertEquals(lockFile(rig.path), Number(Deno.readTextFileSync(rig.path)));
    assertEquals(isLocked(rig.path), true);
    await rig.killAll();
    assertEquals(isLocked(rig.path), false);
    rig.take().release();
  },
);

Deno.test("`lockFile()` on Node.js excludes its own process, workers and simultaneous starts", {
  ignore,
}, async () => {
  await using rig = new Rig();
  assertEquals(await rig.node("worker"), "taken,held,held");
  await rig.killAll();
  const results = await Promise.all([rig.node(), rig.node(), rig.node(), rig.node()]);
  assertEquals(results.sort(), ["held", "held", "held", "taken"]);
});

Deno.test("`lockFile()` holds between containers in which Node.js is process 1", {
  ignore: ignore || !works("unshare", ...CONTAINER.slice(1), "true"),
}, async () => {
  await using rig = new Rig();
  assertEquals(await rig.node("once", [...CONTAINER, "node"]), "taken");
  assertEquals(await rig.node("once", [...CONTAINER, "node"]), "held");
  assertEquals(lockFile(rig.path), 1);
});

Deno.test("`lockFile()` on Node.js refuses where it cannot run `flock`", {
  ignore: ignore || Deno.build.os !== "linux" || !works("node", ...NO_CHILDREN, "-e", "0"),
}, async () => {
  await using rig = new Rig();
  const refusal = `Error: Cannot lock ${rig.path}: Node.js needs to run the program "flock", ` +
    "so start Node.js with --allow-child-process";
  const results = await rig.node("refused", ["node", ...NO_CHILDREN]);
  assertEquals(results.split("|"), [refusal, refusal, refusal]);
});

Deno.test("`lockFile()` excludes a worker of Deno, and can remove its file", async () => {
  const folder = Deno.makeTempDirSync();
  const path = join(folder, "LOCK");
  const lock = lockFile(path, { removeOnRelease: true });
  assert(typeof lock === "object");
  const source = `import { lockFile } from ${JSON.stringify(import.meta.resolve("./lock_file.ts"))};
    postMessage(typeof lockFile(${JSON.stringify(path)}));`;
  const worker = new Worker(`data:text/javascript,${encodeURIComponent(source)}`, {
    type: "module",
  });
  assertEquals(
    await new Promise((resolve) => worker.onmessage = ({ data }) => resolve(data)),
    "number",
  );
  worker.terminate();
  lock.release();
  assertEquals([isLocked(path), [...Deno.readDirSync(folder)]], [false, []]);
  Deno.removeSync(folder);
});

Deno.test("`lockFile()` replaces a longer ID, also when it takes LevelDB's lock", () => {
  using folder = temporaryFolder();
  const path = join(folder.path, "LOCK");
  for (const excludeLevelDb of [false, true]) {
    Deno.writeTextFileSync(path, "123456789012\n");
    (lockFile(path, { excludeLevelDb }) as StorageLock).release();
    assertEquals(Deno.readTextFileSync(path), `${Deno.pid}\n`);
  }
});
