import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { folderWith } from "../../testing/_test_folder.ts";
import { readLokiConfig } from "./_config.ts";

ifAllowed.test("Loki refuses tenants, and a limit far below Loki's default that it lacks", () => {
  const read = (text: string) => {
    using folder = folderWith({ "loki.yaml": text });
    return readLokiConfig(`${folder.path}/loki.yaml`, () => {});
  };
  assertThrows(() => read("auth_enabled: true"), Error, "tenants");
  assertThrows(() => read("limits_config: { max_query_length: 1h }"), Error, "below 721h");
  const usual = "reject_old_samples_max_age: 24h, ingestion_rate_mb: 16, max_query_series: 7";
  assertEquals(read(`limits_config: { ${usual} }`).limits, { maxSeries: 7 });
});
