/** The parts of `kv/search` that other units of the package use. Users cannot import this file. */
export type { Hit, SearchRequest } from "./request.ts";
