/** A dry run of each Compose file of docker/awesome-compose. It starts, pulls and builds none of them. */
import { assert, assertEquals } from "@std/assert";
import { conformanceTest } from "../../../_internal/testing/suites.ts";
import { Platform } from "../platform.ts";
import { readCompose } from "./compose.ts";

/** The files that are refused, with the last word of each key that is named. Each of `volumes` may be written to. */
const REFUSED = {
  "angular": ["volumes"],
  "pihole-cloudflared-DoH": ["ipam", "ipv4_address"],
  "plex": ["network_mode"],
  "react-express-mongodb": ["volumes", "volumes"],
  "vuejs": ["volumes"],
  "wasmedge-kafka-mysql": ["volumes", "runtime", "platform"],
  "wasmedge-mysql-nginx": ["volumes", "runtime", "platform"],
};

conformanceTest(
  "A dry run reads 32 of awesome-compose's 39 files",
  { suite: "awesome-compose" },
  async (folder) => {
    await using platform = await Platform.start();
    const refused: Record<string, string[]> = {};
    let read = 0;
    for (const { name, isDirectory } of Deno.readDirSync(folder)) {
      if (!isDirectory || /^\.|^official-documentation/.test(name)) continue;
      const lines: string[] = [];
      try {
        const services = await readCompose(`${folder}/${name}`, { env: {} });
        await platform.deploy(services, { dryRun: true, progress: (line) => lines.push(line) });
        assert(lines[0]!.endsWith(": new"), name);
        read++;
      } catch (error) {
        refused[name] = (error as Error).message.split("\n").map((line) =>
          /\.(\w+)(?:\[\d+\])?: /.exec(line)?.[1] ?? line
        );
      }
    }
    assertEquals([read, refused], [32, REFUSED]);
    assertEquals((await platform.status()).apps, []);
  },
);
