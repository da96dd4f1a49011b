/** Two branches may make the same change. Reverting one of them must then leave it in place. */

/** A version of a definition: its meaning, and the labels if it is an enumeration's check. */
export interface Version {
  readonly value: string | undefined;
  readonly labels?: readonly string[] | undefined;
}

/** The versions that a step starts from, sets, and finds. */
export type Versions = readonly [base: Version, ours: Version, theirs: Version];

/** The changes between two versions: each added and each removed label, or else the new value. */
function changesBetween(from: Version, to: Version): string[] {
  const [old, labels] = [from.labels, to.labels];
  if (old === undefined || labels === undefined) {
    return from.value === to.value ? [] : [`set ${to.value}`];
  }
  return [
    ...labels.filter((label) => !old.includes(label)).map((label) => `add ${label}`),
    ...old.filter((label) => !labels.includes(label)).map((label) => `remove ${label}`),
  ];
}

/** The changes that more than one applied migration has made. */
export class SharedChanges {
  readonly #shared = new Set<string>();

  /**
   * Records the changes of a step that applies a migration. For a step that reverts one, returns what
   * to set in place of `ours`, if anything: the version that it finds, or these labels.
   */
  follow(
    isUp: boolean,
    subject: string,
    [base, ours, theirs]: Versions,
  ): "theirs" | string[] | undefined {
    if (isUp) {
      const present = changesBetween(base, theirs);
      for (const change of changesBetween(base, ours)) {
        if (present.includes(change)) this.#shared.add(`${subject}: ${change}`);
        else this.#shared.delete(`${subject}: ${change}`);
      }
      return undefined;
    }

    const present = changesBetween(ours, theirs);
    const kept = changesBetween(ours, base).filter((change) =>
      present.includes(change) && this.#shared.has(`${subject}: ${change}`)
    );
    if (kept.length === 0) return undefined;
    if (ours.labels === undefined || base.labels === undefined) return "theirs";

    const labels = [
      ...ours.labels.filter((label) => !kept.includes(`remove ${label}`)),
      ...base.labels.filter((label) => kept.includes(`add ${label}`)),
    ];
    return labels.length === 0 ? "theirs" : labels;
  }
}
