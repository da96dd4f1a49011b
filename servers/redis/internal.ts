/** The parts of `servers/redis` that other units of the package use. Users cannot import this file. */
export { checkStart } from "./_check_start.ts";
export { canonicalName, Config } from "./_config.ts";
export { parametersOf } from "./_config_rewrite.ts";
export { quote } from "./_quote.ts";
export { ENGINES, GREETERS } from "./_engines.ts";
export {
  applyRuntimeState,
  contentsOf,
  followSaves,
  type RedisContents,
  type RedisRuntimeState,
  runCommands,
  runtimeStateOf,
  setClockBack,
} from "./_forks.ts";
export { convertRdb, exceedsRdbVersion, rdbVersionOf } from "./rdb/convert.ts";
export {
  announceSwitch,
  becomeSentinel,
  type SentinelView,
  type Watched,
} from "./replication/sentinel.ts";
export { startBehind } from "./_start_behind.ts";
export { serverTls } from "./_tls.ts";
export { REDIS_VERSION } from "./_version.ts";
export { splitArguments, utf8ByteString } from "./resp.ts";
