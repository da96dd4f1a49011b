import "../../../_internal/testing/whole_file_if_allowed.ts";
import { sandboxedTest } from "../../container/_test_sandbox.ts";

await sandboxedTest(
  "Replicas run in containers, and are profiled",
  new URL("./_test_containers.ts", import.meta.url),
);
