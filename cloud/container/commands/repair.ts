/** Starts the engine of a data folder without the files that it has lost. */
import { dataFolder, EngineClient } from "../_engine_client.ts";
import { REPAIR_FILE, REPAIRED } from "../_losses.ts";
import { ContainerError } from "../container_error.ts";
import { exists, readFile } from "../linux/sys.ts";

/** Returns what it has done, in sentences. */
export async function repair(given: string | undefined): Promise<string[]> {
  const data = dataFolder(given), marker = `${data}/${REPAIR_FILE}`;
  if (!exists(`${data}/scaffold`)) {
    throw new ContainerError("not_found", `${data} is not a data folder of containers`);
  }
  await using running = await EngineClient.connect(data, { ifRunning: true }).catch(() =>
    undefined
  );
  if (running) {
    return [
      "Nothing was repaired: the engine is running, and looks for lost files only when it starts.",
    ];
  }
  Deno.writeTextFileSync(marker, "");
  try {
    await using _client = await EngineClient.connect(data);
  } finally {
    Deno.removeSync(marker);
  }
  const lines = (readFile(`${data}/engine.log`) ?? "").split("\n");
  return lines.filter((line) => line.startsWith(REPAIRED));
}
