/** Planted bugs, and a loader for a copy of the sharded store that has one of them. */

export interface Mutant {
  name: string;
  /** Relative to `raft/`. */
  file: string;
  from: string;
  to: string;
}

export const MUTANTS: Mutant[] = [
  {
    name: "responses leave before the fsync",
    file: "multi/multi_raft.ts",
    from: "group.unsyncedWrites++;\n      this.#unsynced.push([group, responses]);",
    to: "this.#respond(group, responses);",
  },
  {
    name: "the log forgets entries before their rows are durable",
    file: "multi/multi_raft.ts",
    from: "await this.#application.sync();",
    to: "await undefined;",
  },
  {
    name: "a deposed leader serves reads",
    file: "sharded/store/_region_service.ts",
    from: "await group.read();",
    to: "",
  },
  {
    name: "a read overtakes a write with an earlier stamp",
    file: "sharded/store/_region_service.ts",
    from: "if (settled !== undefined && !await settled) throw notLeader(group.leader);",
    to: "",
  },
  {
    name: "a follower serves a stale read before it has caught up",
    file: "sharded/store/_region_service.ts",
    from: "await group.reach(new Reader(answer).varint());",
    to: "",
  },
  {
    name: "a split leaves old routes valid",
    file: "sharded/store/_region.ts",
    from: "if (version < this.descriptor.version) return staleRoute();",
    to: "",
  },
  {
    name: "a new scheduler trusts its own clock",
    file: "sharded/store/_oracle.ts",
    from: "this.#last = reservation.until;",
    to: "this.#last = 0;",
  },
];

export const SOURCES = new URL("../../..", import.meta.url);
const COPIED = ["multi/", "sharded/"];

async function copy(part: string, mutant: Mutant, folder: string): Promise<void> {
  await Deno.mkdir(`${folder}/${part}`, { recursive: true });
  for await (const { name, isDirectory } of Deno.readDir(new URL(part, SOURCES))) {
    if (isDirectory && name !== "testdata") await copy(`${part}${name}/`, mutant, folder);
    if (!name.endsWith(".ts") || name.endsWith("_test.ts")) continue;
    const source = new URL(part + name, SOURCES);
    let text = await Deno.readTextFile(source);
    if (part + name === mutant.file) text = text.replace(mutant.from, () => mutant.to);
    text = text.replaceAll(/(?<=from ")\.[^"]+/g, (path) => {
      const { href } = new URL(path, source);
      return COPIED.some((copied) => href.startsWith(SOURCES.href + copied)) ? path : href;
    });
    await Deno.writeTextFile(`${folder}/${part}${name}`, text);
  }
}

/** Copies the sources with one change, and returns what imports a file of the copy by its path in `raft/`. */
export async function loadMutant(mutant: Mutant, folder: string) {
  for (const part of COPIED) await copy(part, mutant, folder);
  return (path: string) => import(`file://${folder}/${path}`);
}
