import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertGreater, fail } from "@std/assert";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { compareScript, shrink } from "./compare_scripts.ts";
import { partitionScript } from "./random_partitions.ts";
import { randomScript } from "./random_scripts.ts";

async function compareScripts(
  scriptOf: (seed: number) => string[],
  shortSeeds: number[],
): Promise<void> {
  const url = await cluster.createDatabase();
  for (const seed of drawSeeds(shortSeeds)) {
    const script = scriptOf(seed);
    const counts = { successes: 0 };
    const difference = await compareScript(url, script, counts);
    if (IS_SHORT_FORM) assertGreater(counts.successes, script.length / 2);
    if (!difference) continue;

    const steps = await shrink(url, script, difference);
    fail(`seed ${seed}:\n${steps.join(";\n")};\n${difference.description}`);
  }
}

postgresTest(
  "random scripts give PostgreSQL's results across settings and restarts (seeded)",
  () => compareScripts(randomScript, [24]),
);

postgresTest(
  "pruning and ordered scans of partitions give PostgreSQL's results (seeded)",
  () => compareScripts(partitionScript, [24, 25, 26]),
);
