import { TimeSeriesError } from "../errors.ts";

/** The failure of a malformed request. */
export function badData(message: string): TimeSeriesError {
  return new TimeSeriesError("bad_data", message);
}

/** The same for one parameter, in Prometheus' words. */
export function badParameter(name: string, reason: string): TimeSeriesError {
  return badData(`invalid parameter "${name}": ${reason}`);
}
