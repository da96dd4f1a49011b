// Slow: it replays thousands of recorded steps.
/**
 * The cases in `testdata/`, on a server that answers as OpenSearch 3. To record them, set
 * `GROUNDWORK_INCUMBENT` to the URL of an OpenSearch 3.5. All its data is deleted.
 */
import { recordedCases } from "../../../_internal/testing/recorded_cases.ts";
import { emptyOpenSearch, sessionOf } from "./_test_cases.ts";
import { Client, open, startCluster } from "./_test_client.ts";

const CLUSTER = "a cluster";
/** These need features of both products, which only a server without a version has. */
const WITHOUT_VERSION = ["unrecorded", "vectors"];

recordedCases("The search API", {
  folder: new URL("testdata/", import.meta.url),
  quickShare: 1,
  variants: (file, title) => file === "api" && title !== "on one server" ? [CLUSTER] : [],

  async startOurs({ file, variant }) {
    const options = WITHOUT_VERSION.includes(file) ? {} : { version: 3 };
    if (variant === CLUSTER) {
      const cluster = await startCluster(3, options);
      return sessionOf(cluster.clients[1]!, cluster);
    }
    const client = await open(options);
    return sessionOf(client, client);
  },

  async startIncumbent(_, url) {
    if (url === undefined) throw new Error("Set GROUNDWORK_INCUMBENT to the URL of OpenSearch");
    const client = new Client(url);
    await emptyOpenSearch(client);
    return sessionOf(client);
  },
});
