/**
 * Short names of refs.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { expandRule, REF_RULES } from "./ref_name.ts";
import type { Repository } from "../repository.ts";

/**
 * Returns the shortest name that still means this ref, by the search order of gitrevisions. With
 * `strict`, the name fits no other ref at all, not even one that is looked for later.
 */
export function shortenRef(
  repository: Pick<Repository, "refs">,
  name: ByteString,
  strict: boolean,
): ByteString {
  const meansOnlyIt = (short: ByteString): boolean => {
    const readings = REF_RULES.map((rule) => expandRule(rule, short));
    if (!readings.includes(name)) return false;

    const rivals = strict ? readings : readings.slice(0, readings.indexOf(name));
    return rivals.every((rival) => rival === name || repository.refs.id(rival) === undefined);
  };

  // At most `refs/` and one more component can go.
  const components = name.split("/");
  return [2, 1].map((dropped) => components.slice(dropped).join("/")).find(meansOnlyIt) ?? name;
}
