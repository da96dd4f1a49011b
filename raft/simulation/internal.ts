/** The parts of `raft/simulation` that other units of the package use. Users cannot import this file. */
export { Clock } from "./_clock.ts";
