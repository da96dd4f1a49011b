/**
 * Random commands, edits to Compose files, moved and restored folders, and kills, in two unrelated checkouts of one name. The
 * model is only the set of rows that were written. It knows nothing of what a command may delete: each row must be
 * live, or come back by `undo` or `volume restore`.
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { Random } from "../../_internal/random.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import type { SnapshotInfo } from "../stack/snapshots.ts";
import type { Outcome } from "./_test_commands.ts";
import { otherDataIn, TestMachine } from "./_test_machine.ts";

const SEEDS = IS_SOAK ? 500 : 4;
const STEPS = 24;
/** PostgreSQL costs several times as much to start as Redis, so only every so many seeds have it. */
const POSTGRES_EVERY = 4;
const MAX_RESTORES = 60;

const CHECKOUTS = ["x/app", "y/app"];
const PROJECTS = ["app", "other"];
const FOLDER = "state";
const MOUNTS = ["none", "none", "anonymous", "tmpfs", "data", "data", "shared", `./${FOLDER}`];
const REDIS_IMAGES = ["redis:7", "redis:7.2"];
const POSTGRES_IMAGES = ["postgres:16", "postgres:17"];
/** `SERVICE` and `PROJECT` stand for those of the file. */
const REMOVALS = [
  ...["down", "down -v", "down -v --yes", "down SERVICE", "down --remove-orphans"],
  ...["compose down -v --yes", "compose rm -fsv", "reset --yes", "reset SERVICE --yes"],
  ...["up -d -V", "up -d --force-recreate", "up -d --remove-orphans", "fork --delete copy"],
];
const OTHER_COMMANDS = [
  ...["compose stop", "compose kill", "compose start", "restart", "up -d", "undo", "undo"],
  ...["docker rm -f PROJECT-SERVICE-1", "docker system prune -f", "docker volume prune -af"],
  ...["docker volume rm PROJECT_data", "volume rm PROJECT_data", "volume copy shared PROJECT_data"],
];
const SNAPSHOT_COMMANDS = ["save seed --replace", "save seed", "restore seed", "delete seed"];
/** The name in `volume ls` of a state that a restore has replaced. It is searched as a snapshot. */
const REPLACED_STATE = /before-restore(?:-\d+)?(?:-[\da-f]{8})?$/;
/** The reasons for which a random command may fail. */
const REFUSALS = new RegExp(
  [
    ...["add --yes", "uses it", "is in use", "stop it first", "runs on the data", "nothing to"],
    ...["There is no ", "no such", "has no ", "exists\\.", "has this name", "none runs"],
    ...["no server of its own", "Choose a PostgreSQL", "is not set aside", "has other data"],
    ...["no service selected", "If you have moved it"],
  ].join("|"),
  "i",
);

/** A checkout, and what its files say. */
interface Setting {
  readonly checkout: string;
  /** The `name` in the file. */
  readonly name: string | undefined;
  readonly service: string;
  readonly image: string;
  readonly mount: string;
  /** The mount that `compose.override.yaml` lays over the other. */
  readonly override: string | undefined;
  readonly hasProfile: boolean;
}

function isPostgres({ image }: Setting): boolean {
  return POSTGRES_IMAGES.includes(image);
}

function mountsOf(setting: Setting, mount: string): unknown[] {
  const target = isPostgres(setting) ? "/var/lib/postgresql/data" : "/data";
  if (mount === "none") return [];
  if (mount === "tmpfs") return [{ type: "tmpfs", target }];
  return [mount === "anonymous" ? target : `${mount}:${target}`];
}

function fileOf(setting: Setting): string {
  const { name, service, image, mount, hasProfile } = setting;
  const server = isPostgres(setting)
    ? { environment: ["POSTGRES_HOST_AUTH_METHOD=trust"], ports: ["5432"] }
    : { command: "--appendonly yes --appendfsync always", ports: ["6379"] };
  const profiles = hasProfile ? ["dev"] : [];
  return JSON.stringify({
    name,
    services: { [service]: { image, ...server, volumes: mountsOf(setting, mount), profiles } },
    volumes: { data: {}, shared: { name: "shared" } },
  });
}

/** Adds a row to a server if one is given, and returns all of its rows. */
async function rowsAt(url: string, added?: number): Promise<number[]> {
  if (url.startsWith("redis")) {
    await using client = await RedisClient.connect(url);
    if (added !== undefined) await client.sadd("kept", `${added}`);
    return [...await client.smembers("kept")].map(Number);
  }
  await using connection = await PostgresConnection.connect(`${url}?connect_timeout=0`);
  await connection.query("CREATE TABLE IF NOT EXISTS kept (id int)");
  if (added !== undefined) await connection.query(`INSERT INTO kept VALUES (${added})`);
  return (await connection.query("TABLE kept")).rows.flatMap(Object.values);
}

class Day {
  readonly history: string[] = [];
  readonly #machine: TestMachine;
  readonly #random: Random;
  readonly #images: readonly string[];
  /** Whether a host may have several servers. PostgreSQL would then start a thread, which takes seconds. */
  readonly #allowsCompany: boolean;
  readonly #settings = new Map<string, Setting>();
  /** The folder that each checkout is in now. */
  readonly #folders = new Map(CHECKOUTS.map((checkout) => [checkout, checkout]));
  /** The model: each row, with the setting under which it was written. */
  readonly #rows = new Map<number, Setting>();
  /** The user's copies of mounted folders, each with its checkout. */
  readonly #backups: { path: string; checkout: string }[] = [];
  /** The times at which they were saved. */
  readonly #searchedSnapshots = new Set<string>();

  constructor(machine: TestMachine, seed: number) {
    this.#machine = machine;
    this.#random = new Random(seed);
    const hasPostgres = seed % POSTGRES_EVERY === 0;
    this.#allowsCompany = !hasPostgres;
    this.#images = hasPostgres ? [...POSTGRES_IMAGES, REDIS_IMAGES[0]!] : REDIS_IMAGES;
    for (const checkout of CHECKOUTS) {
      const [image, mount] = [this.#images[0]!, this.#random.pick(MOUNTS)];
      const plain = { name: undefined, override: undefined, hasProfile: false };
      this.#write({ checkout, service: "db", image, mount, ...plain });
    }
  }

  async step(): Promise<void> {
    const random = this.#random;
    const setting = this.#settings.get(random.pick([CHECKOUTS[0]!, ...CHECKOUTS]))!;
    const work = () => this.#work(setting);
    const edit = () => this.#edit(setting);
    const command = () => this.#try(setting, random.pick([...REMOVALS, ...OTHER_COMMANDS]));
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
    ])();
  }

  /** Looks for each row as a user would: where it was written, in the backups, and in all that `volume ls` shows. */
  async findAllRows(): Promise<void> {
    this.history.push("-- looking for the rows");
    const missing = new Map(this.#rows);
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

  async #search(missing: Map<number, Setting>): Promise<void> {
    for (const setting of new Set(missing.values())) {
      if (![...missing.values()].includes(setting)) continue;
      await this.#machine.stopAll();
      this.#write(setting);
      const urls = await this.#up(setting);
      assert(urls !== undefined, "nothing else runs, so it starts");
      const cross = async (url: string) =>
        (await rowsAt(url)).forEach((row) => missing.delete(row));
      for (const url of urls.values()) await cross(url);
      if (!isPostgres(setting) || ![...missing.values()].includes(setting)) continue;

      await this.#searchSnapshots(setting, () => cross(urls.get(setting.service)!));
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
    const outcome = await this.#machine.run(this.#folders.get(checkout) ?? checkout, line);
    if (outcome.code !== 0) assertMatch(outcome.stderr, refusals);
    return outcome;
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
    await rowsAt(url, row);
    this.#rows.set(row, setting);
  }

  async #work(setting: Setting): Promise<void> {
    const url = (await this.#up(setting))?.get(setting.service);
    const isTmpfs = (setting.override ?? setting.mount) === "tmpfs";
    if (url !== undefined && !isTmpfs) await this.#addRow(url, setting);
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
      ]),
    };
    this.#write(edited);
    if (random.chance(0.7)) await this.#work(edited);
  }

  /** If a command takes rows from the running servers, `undo` brings them back, and a second one takes them again. */
  async #removeAndUndo(setting: Setting): Promise<void> {
    const visible = async (): Promise<number[] | undefined> => {
      const urls = await this.#up(setting);
      const rows = urls && await Promise.all(urls.values().map((url) => rowsAt(url)));
      return rows && [...new Set(rows.flat())].sort();
    };
    const before = await visible();
    if (before === undefined) return;
    const { stderr } = await this.#try(setting, this.#random.pick(REMOVALS));
    // An orphan or a fork that was only stopped has its rows, though `up` does not start it.
    const after = await visible();
    if (!/Moved to the bin|Set aside/.test(stderr) || after === undefined) return;

    await this.#run(setting.checkout, "undo", /^$/);
    const restored = await visible();
    const isOwn = (row: number) => this.#rows.get(row) === setting;
    assertEquals(before.filter((row) => isOwn(row) && !restored!.includes(row)), []);
    if (this.#random.chance(0.5)) return;
    await this.#run(setting.checkout, "undo", /^$/);
    assertEquals(await visible(), after);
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
    const folders = CHECKOUTS.map((checkout) => join(this.#folders.get(checkout)!, FOLDER));
    await this.#machine.kill(folders, { changes, run: () => this.#try(setting, line) });
    this.history.push(`killed after ${changes} changes`);
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  Deno.test(`each row is live, or comes back by \`undo\` or \`volume restore\`, seed ${seed}`, async () => {
    await using machine = await TestMachine.start(PROJECTS);
    const day = new Day(machine, seed);
    try {
      for (let count = 0; count < STEPS; count++) await day.step();
      await day.findAllRows();
    } catch (cause) {
      throw new Error(`seed ${seed}, after:\n${day.history.join("\n")}`, { cause });
    }
  });
}
