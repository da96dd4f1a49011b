/** Adapts the manual to the npm package, which has only compiled code. */

const SOURCE_LINK = /\[(?<label>[^[\]]*)\]\([\w./]+\.ts\)/g;

/** Replaces each link to a source file with its label. */
export function removeSourceLinks(page: string): string {
  return page.replaceAll(SOURCE_LINK, "$<label>");
}
