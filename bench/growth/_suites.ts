import { CATALOG_SUITES } from "./_catalogs.ts";
import { DEFINITION_SUITES } from "./_definitions.ts";
import { FOREIGN_KEY_SUITES } from "./_foreign_keys.ts";
import { JSON_SUITE } from "./_json.ts";
import { PARTITION_SUITE } from "./_partitions.ts";
import { QUERY_SUITE } from "./_queries.ts";
import { REDIS_SUITES } from "./_redis.ts";
import type { Suite } from "./_suite.ts";

export const SUITES: Suite[] = [
  ...DEFINITION_SUITES,
  ...CATALOG_SUITES,
  PARTITION_SUITE,
  QUERY_SUITE,
  ...FOREIGN_KEY_SUITES,
  ...REDIS_SUITES,
  JSON_SUITE,
];
