import "../../../_internal/testing/whole_file_if_allowed.ts";
import { fail } from "@std/assert";
import { IS_SOAK, setting } from "../../../_internal/testing/settings.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { compareScript, shrink } from "./compare_scripts.ts";
import { partitionScript } from "./random_partitions.ts";
import { randomScript } from "./random_scripts.ts";

const STATEMENTS = Number(
  setting("GROUNDWORK_QUERIES") ?? (IS_SOAK ? 500_000 : 200),
);
const FIRST_SEED = Number(setting("GROUNDWORK_SEED") ?? 24);

async function compareScripts(scriptOf: (seed: number) => string[]): Promise<void> {
  const url = await cluster.createDatabase();
  for (let seed = FIRST_SEED, total = 0; total < STATEMENTS; seed++) {
    const script = scriptOf(seed);
    const difference = await compareScript(url, script);
    total += script.length;
    if (!difference) continue;
    const steps = await shrink(url, script, difference);
    fail(`seed ${seed}:\n${steps.join(";\n")};\n${difference.description}`);
  }
}

postgresTest(
  "random scripts give PostgreSQL's results across settings and restarts",
  () => compareScripts(randomScript),
);

postgresTest(
  "pruning and ordered scans of partitions give PostgreSQL's results",
  () => compareScripts(partitionScript),
);
