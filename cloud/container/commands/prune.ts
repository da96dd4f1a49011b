/** `prune`: removes what is unused, once its user has agreed. */
import { askYesNo } from "../../../_internal/cli/ask_yes_no.ts";
import { UsageError } from "../../../_internal/cli/command_line.ts";
import { SWITCH, VALUE } from "../_flags.ts";
import { humanSize } from "../_format.ts";
import { type Command, type Described, filtersOf } from "./command.ts";

type Kind = "containers" | "networks" | "volumes" | "images" | "build";

interface Prunable {
  /** The line above those that have gone. Scripts know Docker's. */
  readonly heading: string;
  /** What goes. */
  readonly usual: string;
  /** What goes with `--all`, and the filter that asks for that. */
  readonly all?: { readonly text: string; readonly filter: string };
}

const PRUNABLES: Readonly<Record<Kind, Prunable>> = {
  containers: {
    heading: "Deleted Containers:",
    usual: "every stopped container, with the data that it has in no volume",
  },
  networks: { heading: "Deleted Networks:", usual: "every network that no container is in" },
  volumes: {
    heading: "Deleted Volumes:",
    usual: "every anonymous volume that no container uses",
    all: { text: "every volume that no container uses, of all projects", filter: "all=true" },
  },
  images: {
    heading: "Deleted Images:",
    usual: "every image without a name",
    all: { text: "every image that no container uses", filter: "dangling=false" },
  },
  build: { heading: "Deleted build cache objects:", usual: "the caches of builds" },
};

/** Returns the line for one thing that has gone. Of an image, it tells whether only a name has. */
function describeRemoval(removal: string | Record<string, string>): string {
  return typeof removal === "string" ? removal : Object.entries(removal)[0]!.join(": ");
}

/** A kind, and whether all that is unused of it goes. */
type Step = readonly [kind: Kind, isAll: boolean];

function questionFor(steps: readonly Step[], filters: readonly string[]): string {
  const items = steps.map(([kind, isAll]) =>
    isAll && PRUNABLES[kind].all?.text || PRUNABLES[kind].usual
  );
  return [
    "WARNING! This will remove:",
    ...items.map((item) => `  - ${item}`),
    ...filters.length > 0 ? [`It is limited to what matches ${filters.join(" and ")}.`] : [],
    "Are you sure you want to continue?",
  ].join("\n");
}

/** Returns a command that removes what is unused of some kinds. One for several kinds takes `--volumes`. */
export function pruner(summary: string, kinds: readonly Kind[]): Command {
  return {
    summary: `${summary}.`,
    examples: ["--force"],
    flags: {
      force: { short: "f" },
      filter: VALUE,
      ...kinds.some((kind) => PRUNABLES[kind].all) && { all: { short: "a" } },
      ...kinds.length > 1 && { volumes: SWITCH },
    },
    async run(client, flags) {
      flags.expect(0);
      const filters = flags.list("filter");
      const steps = kinds.map((kind): Step => [kind, flags.has("all")]);
      if (flags.has("volumes")) {
        if (filters.some((filter) => filter.startsWith("until="))) {
          throw new UsageError("--volumes excludes the filter until.");
        }
        // Here `--all` is about images, and named volumes stay.
        steps.push(["volumes", false]);
      }

      if (!flags.has("force") && !await askYesNo(questionFor(steps, filters))) {
        return console.error("Nothing was removed. With --force there is no question.");
      }

      let reclaimedBytes = 0;
      for (const [kind, isAll] of steps) {
        const { heading, all } = PRUNABLES[kind];
        const query = { filters: filtersOf(flags, ...isAll && all ? [all.filter] : []) };
        const report = await client.call<Described>("POST", `/${kind}/prune`, { query });
        const removals = Object.values(report).find(Array.isArray) ?? [];
        if (removals.length > 0) {
          console.log([heading, ...removals.map(describeRemoval), ""].join("\n"));
        }
        reclaimedBytes += report["SpaceReclaimed"] ?? 0;
      }
      if (kinds.some((kind) => kind !== "networks")) {
        console.log(`Total reclaimed space: ${humanSize(reclaimedBytes)}`);
      }
    },
  };
}
