/** Hands the requests of `_requests.ts` to the commands that answer them. */
import { decode, encode } from "./_codec.ts";
import { get, scan, status, survey, validate } from "./_read_commands.ts";
import * as requests from "./_requests.ts";
import { collect, commit, commitAtOnce, prewrite, rollback } from "./_write_commands.ts";
import type { Commands, RegionReader, RegionWriter, Timestamp } from "./store/contract.ts";

type Answer<Region> = (region: Region, request: Uint8Array, stamp: Timestamp) => Uint8Array;

function route<Region, Request, Response>(
  { id, request, response }: requests.Command<Request, Response>,
  handle: (region: Region, request: Request, stamp: Timestamp) => Response,
): [number, Answer<Region>] {
  return [
    id,
    (region, bytes, stamp) =>
      encode(id, response, handle(region, decode(id, request, bytes), stamp)),
  ];
}

const READS = new Map<number, Answer<RegionReader>>([
  route(requests.GET, get),
  route(requests.SCAN, scan),
  route(requests.VALIDATE, validate),
  route(requests.STATUS, status),
  route(requests.SURVEY, survey),
]);
const WRITES = new Map<number, Answer<RegionWriter>>([
  route(requests.PREWRITE, prewrite),
  route(requests.COMMIT_AT_ONCE, commitAtOnce),
  route(requests.COMMIT, commit),
  route(requests.ROLLBACK, rollback),
  route(requests.COLLECT, collect),
]);

function unknown(_: unknown, request: Uint8Array): never {
  throw new RangeError(`Unknown command ${request[0]}`);
}

export const COMMANDS: Commands = {
  read: (region, request) => (READS.get(request[0]!) ?? unknown)(region, request, 0),
  apply: (region, request, stamp) => (WRITES.get(request[0]!) ?? unknown)(region, request, stamp),
};
