/**
 * Compares us with Compose on a real `dockerd`. `GROUNDWORK_SEEDS=3-8` picks the sequences; number 0 has
 * the known differences.
 */
import { isInstalled } from "../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { sandboxedTest } from "../container/_test_sandbox.ts";

const NAME = "random commands leave the same containers and data as under the real Compose";
const missing = ["dockerd", "docker-compose", "git"].filter((name) => !isInstalled(name));

if (!IS_SOAK) Deno.test.ignore(`${NAME} (soak)`, () => {});
else if (missing.length > 0) {
  Deno.test.ignore(`${NAME} (ignored: needs ${missing.join(", ")})`, () => {});
} else await sandboxedTest(NAME, new URL("./_test_real_compose.ts", import.meta.url));
