/** The parts of `cache/redis` that other units of the package use. Users cannot import this file. */
export { Config } from "./_config.ts";
