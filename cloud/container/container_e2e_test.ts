import "../../_internal/testing/whole_file_if_allowed.ts";
import { sandboxedGenerator, sandboxedTest } from "./_test_sandbox.ts";

await sandboxedTest(
  "Containers run, are limited and are cleared away",
  new URL("./_test_containers.ts", import.meta.url),
);
await sandboxedTest(
  "Images are unpacked, built, pulled and pushed",
  new URL("./_test_images.ts", import.meta.url),
);
await sandboxedTest(
  "A data folder picks its subnets, and notices what it has lost",
  new URL("./_test_folders.ts", import.meta.url),
);

await sandboxedGenerator(
  "Kills at random steps leave nothing of a container",
  new URL("./_test_containers.ts", import.meta.url),
  { test: "Kills at random steps", seedsPerCase: 10 },
);
await sandboxedGenerator(
  "Generated images unpack to the trees that umoci makes",
  new URL("./_test_images.ts", import.meta.url),
  { test: "Generated images unpack", seedsPerCase: 10, programs: ["umoci"] },
);
