import { assertEquals } from "@std/assert";
import { Settings } from "../../common/yaml/settings.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { getLabel } from "../../series/internal.ts";
import { Discovery, DISCOVERY_KEYS } from "./discovery.ts";

ifAllowed.test("Discovery keeps the digits of numbers in a JSON file's labels", () => {
  using folder = temporaryFolder();
  const text = '[{"targets":["a:1"],"labels":{"id":676996931091701602,"v":1.10}}]';
  Deno.writeTextFileSync(`${folder.path}/a.json`, text);
  const tree = { file_sd_configs: [{ files: ["a.json"] }] };
  const discovery = new Discovery(
    new Settings(tree, DISCOVERY_KEYS, { name: "a", folder: folder.path }),
  );
  discovery.refresh(() => {});
  const [labels] = discovery.targets();
  assertEquals([getLabel(labels!, "id"), getLabel(labels!, "v")], ["676996931091701602", "1.10"]);
});
