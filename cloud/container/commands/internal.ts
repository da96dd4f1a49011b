/** The commands that work with any engine. They load nothing of Linux, and run on Node.js. */
export { ApiClient, type CallOptions, type TlsEngine } from "../_api_client.ts";
export {
  type Command,
  type Commands,
  type Described,
  inspector,
  printRows,
  recordOf,
} from "./command.ts";
export { CONTAINER_COMMANDS, copyCommand } from "./container_commands.ts";
export { commandEntries } from "./entries.ts";
export {
  IMAGE_COMMANDS,
  NETWORK_COMMANDS,
  SYSTEM_COMMANDS,
  VOLUME_COMMANDS,
} from "./image_commands.ts";
export { pruner } from "./prune.ts";
export { format } from "./templates.ts";
