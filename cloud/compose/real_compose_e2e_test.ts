/** Compares us with Compose on a real `dockerd`. */
import { sandboxedGenerator } from "../container/_test_sandbox.ts";

await sandboxedGenerator(
  "random commands leave the same containers and data as under the real Compose",
  new URL("./_test_real_compose.ts", import.meta.url),
  { test: "each sequence", seedsPerCase: 4, programs: ["dockerd", "docker-compose", "git"] },
);
