/** A user's machine within this process: checkouts, a store, and real hosts for the projects in it. */
import { assert } from "@std/assert";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import type { Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { sleep } from "../../_internal/time.ts";
import { startDocker } from "../docker/_test_docker.ts";
import { startProjectHost } from "../host/_test_project_host.ts";
import type { Host } from "../host/host.ts";
import { captured, compose, enterFolder, groundwork, type Outcome } from "./_test_commands.ts";
import { urlsIn } from "./_test_project.ts";

/** Runs commands without a terminal, and without starting a process. */
export class TestMachine implements AsyncDisposable {
  readonly path: string;
  /** The user's folder of projects. */
  readonly store: string;
  readonly #resources = new AsyncDisposableStack();
  readonly #projects: readonly string[];
  /** The hosts, and the Engine API of the first. */
  #running = new AsyncDisposableStack();
  #hosts: Host[] = [];
  #docker: Group<void> | undefined;
  /** Present once a command has told a host to stop, which ends them all. */
  #stopping: Promise<void> | undefined;

  private constructor(
    projects: readonly string[],
    files: Record<string, string>,
    mountHome: ((path: string) => Disposable) | undefined,
  ) {
    this.#projects = projects;
    this.path = this.#resources.use(enterFolder(files)).path;
    this.store = join(this.path, ".home", "projects");
    this.#resources.use(mountHome?.(dirname(this.store)));

    const { isTerminal } = Deno.stdin;
    Deno.stdin.isTerminal = () => false;
    this.#resources.defer(() => void (Deno.stdin.isTerminal = isTerminal));
    this.#resources.defer(() => this.#running.disposeAsync());
  }

  /**
   * @param projects The projects that get a host: their names, or their folders in a `.groundwork`.
   * @param mountHome Mounts something at the folder that has the store.
   */
  static async start(
    projects: readonly string[],
    files: Record<string, string> = {},
    mountHome?: (path: string) => Disposable,
  ): Promise<TestMachine> {
    const machine = new TestMachine(projects, files, mountHome);
    await machine.#startHosts();
    return machine;
  }

  async #startHosts(): Promise<void> {
    this.#running = new AsyncDisposableStack();
    this.#hosts = [];
    this.#docker = undefined;
    this.#stopping = undefined;
    const onStop = (): void =>
      void (this.#stopping ??= sleep(0).then(() => this.#running.disposeAsync()));
    for (const project of this.#projects) {
      const dataDir = join(project.includes("/") ? this.path : this.store, project);
      this.#hosts.push(await startProjectHost(dataDir, this.#running, onStop));
    }
  }

  /**
   * Runs some work while the hosts pass for those of another build. Afterwards, hosts of this build run.
   */
  async underOtherBuild(work: () => Promise<void>): Promise<void> {
    for (const project of this.#projects) {
      const path = join(this.store, project, "stack.json");
      const info = JSON.parse(readFileSync(path, "utf8"));
      writeFileSync(path, JSON.stringify({ ...info, build: "0.0.0+other" }));
    }
    await work();
    await (this.#stopping ?? this.#running.disposeAsync());
    await this.#startHosts();
  }

  /**
   * Leaves the files as `kill -9` of the hosts would, and starts new hosts. It copies the data at the moment of the
   * kill, lets the hosts end, and puts the copy in the data's place.
   *
   * @param folders The folders with data outside the store.
   * @param during Work that the kill interrupts, after this many changes to containers or else at its end.
   */
  async kill(
    folders: readonly string[] = [],
    during?: { readonly changes: number; run(): Promise<unknown> },
  ): Promise<void> {
    const paths = [this.store, ...folders.map((folder) => this.at(folder))];
    const copyOf = (index: number) => this.at(`.killed-${index}`);
    let changesLeft = during?.changes ?? 0;
    function copyAll(): void {
      for (const [index, path] of paths.entries()) {
        if (!existsSync(path)) continue;
        cpSync(path, copyOf(index), { recursive: true, preserveTimestamps: true });
      }
    }

    for (const host of this.#hosts) host.follow(() => changesLeft-- === 0 && copyAll());
    await during?.run();
    if (changesLeft >= 0) copyAll();
    changesLeft = -1;
    await this.#running.disposeAsync();

    for (const [index, path] of paths.entries()) {
      // The folder itself stays, since a mounted one is known by its inode.
      const doomed = existsSync(path) ? readdirSync(path).map((name) => join(path, name)) : [];
      for (const entry of doomed) rmSync(entry, { recursive: true });
      if (!existsSync(copyOf(index))) continue;
      cpSync(copyOf(index), path, { recursive: true, preserveTimestamps: true });
      rmSync(copyOf(index), { recursive: true });
    }
    await this.#startHosts();
  }

  /** Stops the containers of all hosts, as `stop` does in each project. */
  async stopAll(): Promise<void> {
    await Promise.all(this.#hosts.flatMap((host) => host.containers().map((one) => one.stop())));
  }

  write(name: string, contents: string | Uint8Array): void {
    mkdirSync(dirname(this.at(name)), { recursive: true });
    writeFileSync(this.at(name), contents);
  }

  at(name: string): string {
    return join(this.path, name);
  }

  /** Runs `groundwork`, or `docker` on the first project's host, in a folder. */
  async run(folder: string, line: string): Promise<Outcome> {
    const [first, ...rest] = line.split(" ");
    Deno.chdir(this.at(folder));
    try {
      if (first === "compose") return await compose(rest);
      if (first !== "docker") return await groundwork(line);
      const commands = this.#docker ??= await startDocker(this.#hosts[0]!, this.#running);
      return await captured(() => runCommands(commands, rest, undefined));
    } finally {
      Deno.chdir(this.path);
    }
  }

  /** Like `run()`, for a command that must succeed. Returns its standard output. */
  async ok(folder: string, line: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(folder, line);
    assert(code === 0, `${line}: ${stderr}`);
    return stdout;
  }

  /** Starts a project, and returns the URL of its service `db`. */
  async up(folder: string, flags = ""): Promise<string> {
    return urlsIn(await this.ok(folder, `up -d ${flags}`.trim()))["db"]!;
  }

  /** Returns the names of the data that is set aside. */
  async setAside(): Promise<string[]> {
    const all: { Name: string; SetAside?: string }[] = JSON.parse(
      await this.ok(".", "volume ls --json"),
    );
    return all.filter(({ SetAside }) => SetAside).map(({ Name }) => Name);
  }

  /** Returns the names that `volume ls` shows in the bin, oldest first. */
  async binned(): Promise<string[]> {
    return (await this.ok(".", "volume ls --bin --quiet")).split("\n").filter(Boolean);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }
}

/** Returns a file whose service `db` is a Redis with some mounts. */
export function redisWith(mounts: string, more = "volumes: { data: }", keys = ""): string {
  return `services:\n  db: { image: redis:7, ports: ["6379"], volumes: [${mounts}], ${keys} }\n${more}`;
}

/** Returns the options that `snapshot list` suggests. A folder goes by the end of its name, since its path has spaces. */
export function otherDataIn(stderr: string): string[] {
  return [...stderr.matchAll(/--of (?:.*(?=@))?(?<mark>[^\s']+)/g)]
    .map(({ groups }) => `--of ${groups!["mark"]}`);
}
