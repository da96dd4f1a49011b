/**
 * Random commands, edits to Compose files, moved and restored folders, kills, full disks, a jumping clock and an older
 * release's services, in two unrelated checkouts of one name. The model is only the set of rows that were written.
 * After each step every row must be in some file. At the end it must be live, or come back by `undo` or
 * `volume restore`, with the login and the sort order that it was written under.
 */
import { assert, assertEquals, assertGreater, assertMatch } from "@std/assert";
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { Random } from "../../_internal/random.ts";
import { canMountSmallDisk, onSmallDisk } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import type { SnapshotInfo } from "../stack/snapshots.ts";
import { override } from "../testing/projects.ts";
import type { Outcome } from "./_test_commands.ts";
import { TestClock } from "./_test_clock.ts";
import { TestDisk } from "./_test_disk.ts";
import { Ledger } from "./_test_ledger.ts";
import { otherDataIn, TestMachine } from "./_test_machine.ts";
import {
  contentsAt,
  fileOf,
  flushHighDatabase,
  isOnTmpfs,
  isPostgres,
  LOGINS,
  mountsOf,
  POSTGRES_IMAGES,
  REDIS_IMAGES,
  rewriteLog,
  type Setting,
} from "./_test_setting.ts";

/** A busy day draws from everything. The other kind only switches between branches, and so meets their faults often. */
const SERIES = [
  { kind: "busy", shortSeeds: [3, 4], steps: 24 },
  { kind: "branching", shortSeeds: [3], steps: 5 },
];
/** PostgreSQL costs several times as much to start as Redis, so only every so many seeds have it. */
const POSTGRES_EVERY = 4;
const MAX_RESTORES = 100;

const KIB = 1_024;
/** The room during one command. */
const TIGHT_ROOMS_BYTES = [0, 4 * KIB, 16 * KIB, 40 * KIB, 300 * KIB];
/** The room on a disk that is nearly full all day. */
const LOW_ROOM_BYTES = 10 * KIB * KIB;
const JUMPS_IN_DAYS = [-400, -3, 0.1, 3, 6.9, 7.1, 40];

const CHECKOUTS = ["x/app", "y/app"];
const PROJECTS = ["app", "other"];
const FOLDER = "state";
const MOUNTS = [
  "none",
  "anonymous",
  "tmpfs",
  "data",
  "data",
  "data",
  "shared",
  `./${FOLDER}`,
  `./${FOLDER}`,
];
/** `SERVICE` and `PROJECT` stand for those of the file. */
const REMOVALS = [
  ...["down", "down -v", "down -v --yes", "down SERVICE", "down --remove-orphans"],
  ...["compose down -v --yes", "compose rm -fsv", "reset --yes", "reset SERVICE --yes"],
  ...["up -d -V", "up -d --force-recreate", "up -d --remove-orphans", "fork --delete copy"],
  ...["reset SERVICE --yes", "reset twin --yes", "down -v --yes twin"],
];
const OTHER_COMMANDS = [
  ...["compose stop", "compose kill", "compose start", "restart", "up -d", "undo", "undo"],
  ...["docker rm -f PROJECT-SERVICE-1", "docker system prune -f", "docker volume prune -af"],
  ...["docker volume rm PROJECT_data", "volume rm PROJECT_data", "volume copy shared PROJECT_data"],
];
const PURGES = ["down -v --yes --purge", "reset SERVICE --yes --purge", "volume purge --yes"];
const SNAPSHOT_COMMANDS = [
  "save seed --replace",
  "save seed",
  "restore seed",
  "restore seed",
  "delete seed",
];
/** The words by which a user asks to delete data. Only what such a command removes may expire. */
const DELETION =
  /(?:^| )(?:down|rm|reset|prune|delete|--delete|--replace|--remove-orphans|-V)(?: |$)/;
/** The name in `volume ls` of a state that a restore has replaced. It is searched as a snapshot. */
const REPLACED_STATE = /before-restore(?:-\d+)?(?:-[\da-f]{8})?$/;
/** The reasons for which a random command may fail. */
const REFUSALS = new RegExp(
  [
    ...["add --yes", "uses it", "is in use", "stop it first", "runs on the data", "nothing to"],
    ...["There is no (?!room)", "no such", "has no ", "exists\\.", "has this name", "none runs"],
    ...["no server of its own", "Choose a PostgreSQL", "is not set aside", "has other data"],
    ...["no service selected", "If you have moved it", "Move that folder back", "--databases 21"],
  ].join("|"),
  "i",
);
const NO_ROOM = /There is no room|No space left|ENOSPC|disk .*is full/i;

/** A row, as it was written. */
interface Row {
  readonly setting: Setting;
  readonly traits: string;
}

/** The surroundings of a day. */
interface World {
  readonly machine: TestMachine;
  /** The disk of the store, if the test can mount one. */
  readonly disk: TestDisk | undefined;
  readonly isNearlyFull: boolean;
  readonly clock: TestClock;
}

class Day {
  readonly history: string[] = [];
  readonly #machine: TestMachine;
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #random: Random;
  readonly #images: readonly string[];
  /** Whether a host may have several servers. PostgreSQL would then start a thread, which takes seconds. */
  readonly #allowsCompany: boolean;
  readonly #settings = new Map<string, Setting>();
  /** The folder that each checkout is in now. */
  readonly #folders = new Map(CHECKOUTS.map((checkout) => [checkout, checkout]));
  /** The model: each row that was written. */
  readonly #rows = new Map<number, Row>();
  /** The user's copies of mounted folders, each with its checkout. */
  readonly #backups: { path: string; checkout: string }[] = [];
  /** The times at which they were saved. */
  readonly #searchedSnapshots = new Set<string>();
  /** The further reasons for which a command may fail in this step. */
  #excuse: RegExp | undefined;

  constructor(world: World, random: Random, seed: number) {
    this.#world = world;
    this.#machine = world.machine;
    this.#ledger = new Ledger(world.machine);
    this.#random = random;
    const hasPostgres = seed % POSTGRES_EVERY === 0;
    this.#allowsCompany = !hasPostgres;
    this.#images = hasPostgres ? [...POSTGRES_IMAGES, REDIS_IMAGES[0]!] : REDIS_IMAGES;
    for (const checkout of CHECKOUTS) {
      const [image, mount] = [this.#images[0]!, this.#random.pick(MOUNTS)];
      const plain = { name: undefined, override: undefined, hasProfile: false };
      const drawn = { login: random.pick(LOGINS), databases: random.pick([16, 32] as const) };
      const dataVolume = random.chance(0.2) ? "tmpfs" : "plain";
      this.#write({ checkout, service: "db", image, mount, dataVolume, ...plain, ...drawn });
    }
  }

  async step(): Promise<void> {
    const random = this.#random;
    const setting = this.#settings.get(random.pick([CHECKOUTS[0]!, ...CHECKOUTS]))!;
    const work = () => this.#work(setting);
    const edit = () => this.#edit(setting);
    const command = () => this.#try(setting, random.pick([...REMOVALS, ...OTHER_COMMANDS]));
    this.#leaveUsualRoom();
    await random.pick([
      ...[work, work, work, work, edit, edit, edit, command, command, command],
      () => this.#removeAndUndo(setting),
      () => this.#workInFork(setting),
      () => this.#useSnapshots(setting),
      () => this.#useSnapshots(setting),
      () => this.#useKeptData(setting),
      () => this.#restoreFolder(setting),
      () => this.#moveCheckout(setting),
      () => this.#kill(setting),
      () => this.#removeAndUndo(setting),
      () => this.#onFullDisk(setting),
      () => this.#onFullDisk(setting),
      () => this.#letTimePass(setting),
      () => this.#underOtherBuild(setting),
      () => random.chance(0.4) ? this.#purge(setting) : work(),
    ])();
    this.#ledger.check();
  }

  /** Switches to a branch whose file differs in how the server keeps its data, works there, and leaves. */
  async switchBranch(): Promise<void> {
    const random = this.#random;
    const earlier = this.#settings.get(CHECKOUTS[0]!)!;
    const databases = earlier.databases === 16 ? 32 : 16;
    const changes: Partial<Setting> = random.chance(0.25)
      ? { dataVolume: random.pick(["tmpfs", "renamed"] as const) }
      : { dataVolume: "plain", login: random.pick(LOGINS), databases };
    const setting = { ...earlier, mount: "data", ...changes };
    this.#write(setting);
    await this.#work(setting);

    await random.pick([
      () => this.#work(setting),
      () => this.#try(setting, "restart"),
      () => this.#removeAndUndo(setting, ["reset SERVICE --yes", "down -v"]),
      async () => {
        await this.#try(setting, "reset SERVICE --yes");
        await this.#work(setting);
        await this.#try(setting, "undo");
        await this.#letTimePass(setting);
      },
    ])();
    this.#ledger.check();
  }

  /** Looks for each row as a user would: where it was written, in the backups, and in all that `volume ls` shows. */
  async findAllRows(): Promise<void> {
    this.history.push("-- looking for the rows");
    this.#world.disk?.leave(undefined);
    const missing = new Map([...this.#rows].filter(([row]) => this.#ledger.isOwed(row)));
    await this.#search(missing);

    // The search itself moves forks to the bin, so what turns up later waits for its turn.
    const queue = new Set<string>();
    const searched = new Set<string>();
    for (let count = 0; missing.size > 0 && count < MAX_RESTORES; count++) {
      for (const name of await this.#keptNames()) {
        if (!searched.has(name) && !REPLACED_STATE.test(name)) queue.add(name);
      }
      const [name] = queue;
      if (name === undefined) break;
      queue.delete(name);
      searched.add(name);
      if (!this.#ledger.mayHave(name, [...missing.keys()])) continue;

      await this.#machine.stopAll();
      const { stderr } = await this.#run(".", `volume restore ${name}`, /^$/);
      for (const [, replaced] of stderr.matchAll(/volume restore (\S+)"/g)) searched.add(replaced!);
      await this.#search(missing);
    }

    for (const { path, checkout } of missing.size > 0 ? this.#backups : []) {
      await this.#copyBack(path, checkout);
      await this.#search(missing);
    }
    assertEquals([...missing.keys()], [], "these rows are lost");
  }

  get writtenRows(): number {
    return this.#rows.size;
  }

  async #search(missing: Map<number, Row>): Promise<void> {
    const lacksRows = (setting: Setting) => missing.values().some((row) => row.setting === setting);
    for (const setting of new Set(missing.values().map(({ setting }) => setting))) {
      if (!lacksRows(setting)) continue;
      await this.#machine.stopAll();
      // Redis refuses data that has used more databases than it has.
      this.#write({ ...setting, databases: 32 });
      const urls = await this.#up(setting);
      assert(urls !== undefined, "nothing else runs, so it starts");
      const cross = async (url: string) =>
        (await this.#read(url)).forEach((row) => missing.delete(row));
      for (const url of urls.values()) await cross(url);
      if (!isPostgres(setting) || !lacksRows(setting)) continue;

      // A snapshot may have another login.
      const findUrl = async () => (await this.#up(setting))!.get(setting.service)!;
      await this.#searchSnapshots(setting, async () => cross(await findUrl()));
    }
  }

  /** Restores each snapshot that has not been searched, of a server and of the data that `list` names, and calls `read`. */
  async #searchSnapshots(setting: Setting, read: () => Promise<void>): Promise<void> {
    const { stderr } = await this.#try(setting, "snapshot list --service SERVICE");
    for (const of of ["", ...otherDataIn(stderr)]) {
      const options = `--service SERVICE ${of}`.trim();
      const list = async (): Promise<SnapshotInfo[]> =>
        JSON.parse((await this.#try(setting, `snapshot list --json ${options}`)).stdout);
      const fresh = (await list()).filter(({ savedAt }) => !this.#searchedSnapshots.has(savedAt));

      // Each restore renames `before-restore`, which sorts first.
      for (const name of fresh.map(({ name }) => name).sort()) {
        await this.#try(setting, `snapshot restore ${name} ${options}`);
        await read();
      }
      for (const { savedAt } of await list()) this.#searchedSnapshots.add(savedAt);
    }
  }

  #write(setting: Setting): void {
    const { checkout, service, override } = setting;
    this.#settings.set(checkout, setting);
    this.history.push(`write ${JSON.stringify(setting)}`);
    this.#machine.write(join(this.#folders.get(checkout)!, "compose.yaml"), fileOf(setting));

    const path = join(this.#folders.get(checkout)!, "compose.override.yaml");
    if (override === undefined) return rmSync(this.#machine.at(path), { force: true });
    const services = { [service]: { volumes: mountsOf(setting, override) } };
    this.#machine.write(path, JSON.stringify({ services }));
  }

  async #run(checkout: string, line: string, refusals = REFUSALS): Promise<Outcome> {
    this.history.push(`${checkout}: ${line}`);
    const before = this.#ledger.entries();
    const outcome = await this.#machine.run(this.#folders.get(checkout) ?? checkout, line);
    const { code, stderr } = outcome;
    if (stderr !== "") this.history.push(stderr.replace(/^/gm, "    "));
    if (code !== 0 && !this.#excuse?.test(stderr)) assertMatch(stderr, refusals);

    this.#ledger.noteEntries(before, DELETION.test(line), stderr);
    return outcome;
  }

  /** Returns the rows of a server, which must have the login and the sort order that each was written under. */
  async #read(url: string, added?: number): Promise<readonly number[]> {
    const { rows, traits } = await contentsAt(url, added);
    for (const row of rows.filter((row) => this.#rows.has(row))) {
      assertEquals(
        traits,
        this.#rows.get(row)!.traits,
        `the login or the sort order of row ${row}`,
      );
    }
    return rows;
  }

  #leaveUsualRoom(): void {
    const { disk, isNearlyFull } = this.#world;
    disk?.leave(isNearlyFull ? LOW_ROOM_BYTES : undefined);
    this.#excuse = isNearlyFull ? /There is no room/ : undefined;
  }

  #try({ checkout, name = "app", service }: Setting, line: string): Promise<Outcome> {
    return this.#run(checkout, line.replace("SERVICE", service).replace("PROJECT", name));
  }

  /** Returns the URL of each server and fork, unless it cannot start. */
  async #up(setting: Setting): Promise<Map<string, string> | undefined> {
    const { code, stdout } = await this.#try(setting, "up -d --profile dev");
    const rows = stdout.matchAll(/^(\S+) .* ((?:postgres|redis)\S*:\/\/\S+)$/gm);
    return code === 0 ? new Map(rows.map(([, name, url]) => [name!, url!])) : undefined;
  }

  async #keptNames(): Promise<string[]> {
    return [...await this.#machine.binned(), ...await this.#machine.setAside()];
  }

  async #addRow(url: string, setting: Setting): Promise<void> {
    const row = this.#rows.size;
    this.history.push(`row ${row}`);
    const { traits } = await contentsAt(url, row);
    this.#rows.set(row, { setting, traits });
    this.#ledger.add(row);
    await this.#read(url);
  }

  async #work(setting: Setting): Promise<void> {
    const url = (await this.#up(setting))?.get(setting.service);
    if (url === undefined || isOnTmpfs(setting)) return;
    await this.#addRow(url, setting);
    if (isPostgres(setting)) return;

    if (this.#random.chance(0.3)) await rewriteLog(url);
    if (setting.databases === 32 && this.#random.chance(0.5)) await flushHighDatabase(url);
  }

  async #workInFork(setting: Setting): Promise<void> {
    if (!this.#allowsCompany || await this.#up(setting) === undefined) return;
    const { code, stdout } = await this.#try(setting, "fork SERVICE copy");
    if (code === 0) await this.#addRow(stdout, setting);
  }

  async #edit(setting: Setting): Promise<void> {
    const random = this.#random;
    const edited = {
      ...setting,
      ...random.pick<Partial<Setting>>([
        { mount: random.pick(MOUNTS) },
        { mount: random.pick(MOUNTS) },
        { override: setting.override ? undefined : random.pick(["tmpfs", "tmpfs", "data"]) },
        { name: random.pick([undefined, ...PROJECTS]) },
        { service: this.#allowsCompany ? random.pick(["db", "store"]) : "db" },
        { image: random.pick(this.#images) },
        { hasProfile: !setting.hasProfile },
        { dataVolume: random.pick(["plain", "plain", "tmpfs", "renamed"] as const) },
        { dataVolume: setting.dataVolume === "plain" ? "tmpfs" : "plain" },
        ...Array.from(
          { length: 3 },
          (): Partial<Setting> =>
            isPostgres(setting)
              ? { login: random.pick(LOGINS) }
              : { databases: random.pick([16, 32] as const) },
        ),
      ]),
    };
    this.#write(edited);
    if (random.chance(0.7)) await this.#work(edited);
  }

  /** If a command takes rows from the running servers, `undo` brings them back, and a second one takes them again. */
  async #removeAndUndo(setting: Setting, lines = REMOVALS): Promise<void> {
    const visible = async (): Promise<number[] | undefined> => {
      const urls = await this.#up(setting);
      const rows = urls && await Promise.all(urls.values().map((url) => this.#read(url)));
      return rows && [...new Set(rows.flat())].sort();
    };
    const before = await visible();
    if (before === undefined) return;
    const { stderr } = await this.#try(setting, this.#random.pick(lines));
    // An orphan or a fork that was only stopped has its rows, though `up` does not start it.
    const after = await visible();
    if (!/Moved to the bin|Set aside/.test(stderr) || after === undefined) return;

    if ((await this.#run(setting.checkout, "undo", /^$/)).code !== 0) return;
    const restored = await visible();
    const isOwn = (row: number) => this.#rows.get(row)?.setting === setting;
    assertEquals(before.filter((row) => isOwn(row) && !restored!.includes(row)), []);
    if (this.#random.chance(0.5)) return;
    if ((await this.#run(setting.checkout, "undo", /^$/)).code !== 0) return;
    assertEquals(await visible(), after);
  }

  /** Runs one command on a disk that is full, or nearly. If it finds no room for the data, it changes nothing. */
  async #onFullDisk(setting: Setting): Promise<void> {
    const line = this.#random.pick([
      ...REMOVALS,
      ...OTHER_COMMANDS,
      "reset --yes",
      "undo",
      "up -d",
    ]);
    const freeBytes = this.#random.pick(TIGHT_ROOMS_BYTES);
    const keptBefore = await this.#keptNames();
    this.history.push(`only ${freeBytes} bytes are free`);
    this.#world.disk?.leave(freeBytes);
    this.#excuse = NO_ROOM;
    const { code, stderr } = await this.#try(setting, line);

    this.#leaveUsualRoom();
    await this.#machine.stopAll();
    if (code === 0 || !/There is no room to (?!bring)/.test(stderr)) return;
    assertMatch(stderr, /volume purge.* --purge/);
    // A prune is a request for each container and volume.
    if (!line.includes("prune")) assertEquals(await this.#keptNames(), keptBefore);
  }

  /** `up` is when the bin expires, in any project. */
  async #letTimePass(setting: Setting): Promise<void> {
    const days = this.#random.pick(JUMPS_IN_DAYS);
    this.history.push(`the clock jumps by ${days} days`);
    this.#world.clock.jump(days);
    this.#ledger.noteTime();
    await this.#up(setting);
  }

  async #underOtherBuild(setting: Setting): Promise<void> {
    await this.#work(setting);
    const line = this.#random.pick([
      ...REMOVALS.filter((line) => !line.startsWith("up")),
      ...isPostgres(setting)
        ? SNAPSHOT_COMMANDS.map((words) => `snapshot ${words} --service SERVICE`)
        : [],
      ...["undo", "volume rm PROJECT_data"],
    ]);
    this.history.push("the services are those of another build");
    this.#excuse = /runs these services|There is no room/;
    await this.#machine.underOtherBuild(
      async () => void await this.#try(setting, line),
    );
  }

  async #purge(setting: Setting): Promise<void> {
    const line = this.#random.pick(PURGES);
    await this.#ledger.purging(() => this.#try(setting, line));
  }

  async #useSnapshots(setting: Setting): Promise<void> {
    for (let count = 0; isPostgres(setting) && count < 2; count++) {
      await this.#work(setting);
      await this.#try(
        setting,
        `snapshot ${this.#random.pick(SNAPSHOT_COMMANDS)} --service SERVICE`,
      );
    }
  }

  async #useKeptData(setting: Setting): Promise<void> {
    // The names have times in them, so their order must not matter to the seed.
    const [isBinned, share] = [this.#random.chance(0.7), this.#random.fraction()];
    const names = await (isBinned ? this.#machine.binned() : this.#machine.setAside());
    const name = names[Math.floor(share * names.length)];
    if (name === undefined) return;

    await this.#try(setting, "compose stop");
    const isRemoved = !isBinned && this.#random.chance(0.5);
    await this.#try(setting, `volume ${isRemoved ? "rm" : "restore"} ${name}`);
  }

  /** Copies a backup into the mounted folder itself, as `tar x` does. */
  async #copyBack(path: string, checkout: string): Promise<void> {
    await this.#machine.stopAll();
    this.history.push(`copy ${path} into ${checkout}`);
    const folder = this.#machine.at(join(this.#folders.get(checkout)!, FOLDER));
    mkdirSync(folder, { recursive: true });
    for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
    cpSync(path, folder, { recursive: true });
  }

  /** Moves the mounted folder away, or backs it up and then restores any backup of it in place. */
  async #restoreFolder({ checkout }: Setting): Promise<void> {
    const folder = this.#machine.at(join(this.#folders.get(checkout)!, FOLDER));
    if (!existsSync(folder)) return;
    await this.#machine.stopAll();
    const path = this.#machine.at(`backup-${this.#backups.length}`);
    this.#backups.push({ path, checkout });
    if (this.#random.chance(0.3)) {
      this.history.push(`move the folder of ${checkout} to ${path}`);
      return renameSync(folder, path);
    }
    cpSync(folder, path, { recursive: true });

    const own = this.#backups.filter((backup) => backup.checkout === checkout);
    await this.#copyBack(this.#random.pick(own).path, checkout);
  }

  async #moveCheckout({ checkout }: Setting): Promise<void> {
    await this.#machine.stopAll();
    const [from, to] = [this.#folders.get(checkout)!, `moved-${this.history.length}/app`];
    this.history.push(`move ${checkout} to ${to}`);
    mkdirSync(dirname(this.#machine.at(to)));
    renameSync(this.#machine.at(from), this.#machine.at(to));
    this.#folders.set(checkout, to);
  }

  async #kill(setting: Setting): Promise<void> {
    const forks = this.#allowsCompany ? ["fork SERVICE copy"] : [];
    const line = this.#random.pick([...REMOVALS, ...forks, "undo", "compose ps"]);
    const changes = this.#random.pick([0, 1, 2, 3]);
    // A kill is played by a copy of all data.
    this.#world.disk?.leave(undefined);
    const folders = CHECKOUTS.map((checkout) => join(this.#folders.get(checkout)!, FOLDER));
    await this.#machine.kill(folders, { changes, run: () => this.#try(setting, line) });
    this.history.push(`killed after ${changes} changes`);
  }
}

/** @param namespace A folder in a mount namespace of the test's own. Without one, no disk is ever full. */
async function liveDay(
  { kind, shortSeeds, steps }: typeof SERIES[number],
  seed: number,
  namespace: string | undefined,
): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const random = new Random(seed);
  const isNearlyFull = random.chance(0.25);
  const layout = random.pick(["one disk", "a bind mount of one disk", "two disks"]);
  const disk = namespace === undefined
    ? undefined
    : resources.use(new TestDisk(namespace, isNearlyFull));
  if (disk !== undefined) {
    const ofCheckouts = layout === "two disks" ? resources.use(new TestDisk(namespace!)) : disk;
    resources.defer(override(process.env, { TMPDIR: ofCheckouts.path }));
  }

  const clock = resources.use(new TestClock());
  const mountHome = disk && layout !== "one disk"
    ? (path: string) => disk.mountAt(path)
    : undefined;
  const machine = resources.use(await TestMachine.start(PROJECTS, {}, mountHome));
  resources.defer(() => disk?.leave(undefined));
  const day = new Day({ machine, disk, isNearlyFull, clock }, random, seed);
  try {
    for (let count = 0; count < steps; count++) {
      await (kind === "busy" ? day.step() : day.switchBranch());
    }
    await day.findAllRows();
    if (shortSeeds.includes(seed)) assertGreater(day.writtenRows, 1);
  } catch (cause) {
    const world = `${layout}${isNearlyFull ? ", nearly full" : ""}`;
    throw new Error(`seed ${seed} (${world}), after:\n${day.history.join("\n")}`, { cause });
  }
}

for (const series of SERIES) {
  const name = `each row is live or comes back, on ${series.kind} days (seeded) (Deno)`;

  ifAllowed.test(name, async () => {
    for (const seed of drawSeeds(series.shortSeeds)) {
      // `onSmallDisk()` starts this test again, in a process that must draw only this seed.
      using resources = new DisposableStack();
      resources.defer(override(process.env, { GROUNDWORK_SEEDS: String(seed) }));

      const live = (namespace?: string) => liveDay(series, seed, namespace);
      await (canMountSmallDisk() ? onSmallDisk(name, live) : live());
    }
  });
}
