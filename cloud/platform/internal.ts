/** The parts of `cloud/platform` that other units of the package use. Users cannot import this file. */
export type { PlatformClient } from "./platform_client.ts";
export { PlatformError } from "./platform_error.ts";
