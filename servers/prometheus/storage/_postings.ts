/** Finds the series that match, in an index from labels to ascending lists of series. */
import { getLabel, type LabelList, type Matcher } from "../../series/internal.ts";

export interface PostingsIndex {
  /** The values of a label, or at least those with a prefix. */
  values(name: string, prefix: string): Iterable<string>;
  /** The length of a list, which costs less than the list. */
  count(name: string, value: string): number;
  postings(name: string, value: string): ArrayLike<number>;
  all(): ArrayLike<number>;
}

/** A list that is this much longer than the candidates costs more than looking at their labels. */
const MAX_RATIO = 30;

function union(
  index: PostingsIndex,
  name: string,
  values: readonly string[],
  count: number,
): ArrayLike<number> {
  if (values.length === 1) return index.postings(name, values[0]!);
  const ids = new Float64Array(count);
  let length = 0;
  for (const value of values) {
    const list = index.postings(name, value);
    ids.set(list, length);
    length += list.length;
  }
  return ids.sort();
}

function intersect(a: ArrayLike<number>, b: ArrayLike<number>): number[] {
  const both: number[] = [];
  for (let i = 0, j = 0; i < a.length; i++) {
    while (j < b.length && b[j]! < a[i]!) j++;
    if (b[j] === a[i]) both.push(a[i]!);
  }
  return both;
}

/** Intersects the lists of the matchers that need a label, rarest first. Some results may not match. */
export function findCandidates(
  index: PostingsIndex,
  matchers: readonly Matcher[],
): ArrayLike<number> {
  const isListed = ({ alternatives, isNegative }: Matcher) =>
    alternatives !== undefined && !isNegative;
  const listOf = (matcher: Matcher) => {
    const { name, isNegative, prefix } = matcher;
    const values = isListed(matcher)
      ? [...matcher.alternatives!]
      : [...index.values(name, isNegative ? "" : prefix)].filter((value) => matcher.matches(value));
    return {
      name,
      values,
      count: values.reduce((sum, value) => sum + index.count(name, value), 0),
    };
  };
  const required = matchers.filter((matcher) => !matcher.matches(""));
  const lists = required.filter(isListed).map(listOf);
  // A pattern is tried on all values of its label only if look-ups leave many series.
  if (lists.every(({ count }) => count > 1000)) {
    lists.push(...required.filter((one) => !isListed(one)).map(listOf));
  }
  let ids: ArrayLike<number> | undefined;
  for (const { name, values, count } of lists.sort((a, b) => a.count - b.count)) {
    if (ids && count > MAX_RATIO * ids.length) break;
    const list = union(index, name, values, count);
    ids = ids ? intersect(ids, list) : list;
  }
  return ids ?? index.all();
}

/** Makes the test that candidates must pass. It tries a pattern once for each value. */
export function labelsTest(matchers: readonly Matcher[]): (labels: LabelList) => boolean {
  const known = matchers.map(() => new Map<string, boolean>());
  return (labels) =>
    matchers.every((matcher, i) => {
      const value = getLabel(labels, matcher.name);
      if (matcher.alternatives) return matcher.matches(value);
      return known[i]!.get(value) ?? known[i]!.set(value, matcher.matches(value)).get(value)!;
    });
}
