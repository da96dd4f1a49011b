/** The detours of a `globalSetup()`, for the runner's process and all that it starts from then on. */
import type { DetourTable } from "../parallel/detour_table.ts";
import type { Detour } from "../parallel/preload/detour.ts";
import { withPreload } from "../parallel/preload/variables.ts";
import { createDetourTable, type LostPorts, withPorts } from "./_lost_ports.ts";
import type { Descriptors } from "./shared.ts";
import type { Wanted } from "./_wanted.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

interface State {
  /** It lasts as long as the process, whose children need its preload. */
  table?: Promise<DetourTable>;
  /** The notes that have been printed, for any project. */
  readonly notes: Set<string>;
}

/** A runner may load this module once for each project. */
const STATE: unique symbol = Symbol.for("groundwork.testing.detours") as never;
const state: State = (globalThis as { [STATE]?: State })[STATE] ??= { notes: new Set() };

async function loadTable(): Promise<DetourTable> {
  const table = await createDetourTable();
  table.preload.loadHere();
  // Jest's threads get no variables of their own, to which the preload could add itself.
  process.env["NODE_OPTIONS"] = withPreload(process.env["NODE_OPTIONS"], table.preload.nodeOption);
  // After a listener of Vitest 3, no other one runs.
  process.prependOnceListener("exit", () => table[Symbol.dispose]());
  return table;
}

function printOnce(notes: readonly string[]): void {
  for (const line of notes.filter((line) => !state.notes.has(line))) {
    console.warn(line);
    state.notes.add(line);
  }
}

/** Its disposal ends the detours. */
export class SetUpDetours implements Disposable {
  readonly #table: DetourTable | undefined;
  #detours: readonly Detour[];
  /** The ports of the servers that are being migrated, by their keys. */
  readonly #starting = new Map<string, number>();

  private constructor(table: DetourTable | undefined, detours: readonly Detour[]) {
    this.#table = table;
    this.#detours = detours;
    this.#publish();
  }

  static async start({ detours, needsPreload, notes }: LostPorts): Promise<SetUpDetours> {
    printOnce(notes);
    const table = needsPreload ? await (state.table ??= loadTable()) : undefined;
    return new SetUpDetours(table, detours);
  }

  /** Returns a service whose `migrations` and `prepare` reach it by a detour too, as a knexfile may need. */
  whileStarting(service: Wanted): Wanted {
    if (this.#table === undefined) return service;

    const wrap = (run: (url: string) => unknown) => async (url: string): Promise<unknown> => {
      this.#starting.set(service.key, Number(/:(?<port>\d+)(?:[/?][^@]*)?$/.exec(url)?.[1]));
      this.#publish();
      try {
        return await run(url);
      } finally {
        this.#starting.delete(service.key);
        this.#publish();
      }
    };
    const entries = Object.entries(service.options)
      .map(([name, value]) => [name, typeof value === "function" ? wrap(value) : value]);
    return { ...service, options: Object.fromEntries(entries) };
  }

  leadTo(servers: Descriptors): void {
    this.#detours = withPorts(this.#detours, servers);
    this.#publish();
  }

  #publish(): void {
    const detours = this.#detours.map((detour) => {
      const to = detour.part === "port" && this.#starting.get(detour.key);
      return to ? { ...detour, to, isStarting: true } : detour;
    });
    this.#table?.set(this, detours);
  }

  [Symbol.dispose](): void {
    this.#detours = [];
    this.#publish();
  }
}
