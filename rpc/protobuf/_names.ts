/** The name in JSON that a field has unless it is told another: `foo_bar` is `fooBar`. */
export function jsonNameOf(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());
}

/** The name of a method as a property: `SayHello` is `sayHello`. */
export function methodNameOf(name: string): string {
  return name.charAt(0).toLowerCase() + name.slice(1);
}

/**
 * A name for a file that no other has: its own, else with as many folders of its location as it takes, else with a number.
 *
 * @param location The path or URL that it was read from, if any.
 */
export function freeFileName(
  name: string,
  isTaken: (name: string) => boolean,
  location = "",
): string {
  const parts = location.split(/[/\\]/).filter((part) => !/^\.{0,2}$|:$/.test(part));
  let free = name;
  for (let count = name.split("/").length + 1; isTaken(free) && count <= parts.length; count++) {
    free = parts.slice(-count).join("/");
  }
  for (let number = 2; isTaken(free); number++) free = name.replace(/(\.proto)?$/, `_${number}$1`);
  return free;
}

export function join(scope: string, name: string): string {
  return scope === "" ? name : `${scope}.${name}`;
}
