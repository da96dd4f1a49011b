/** The reader of Compose files, for the platform. Users cannot import this file. */
export { ComposeError } from "./compose_error.ts";
export { Field } from "./field.ts";
export { COMPOSE_NAMES, Files, isFolder, isInside, OVERRIDE_NAMES } from "./files.ts";
export { plainName, type ProjectOptions, readProject, withBases, withIncludes } from "./project.ts";
export {
  declared,
  entrypointWords,
  hostPath,
  MAX_PORTS,
  type Pair,
  readCommand,
  readEnvironment,
  readMount,
  readPairs,
  readPort,
} from "./values.ts";
