/** The files of an upload form, as `browser/upload.ts` sends them. */
import { HttpError, type MultipartPart, readMultipart } from "../../web/internal.ts";

/**
 * Yields each file with its name. A field `name` before it has the exact name, since that in a
 * part's header cannot tell `%22` from a quotation mark, or a backslash from a path.
 *
 * @throws {HttpError} 412 for a name that is taken, unless a field `replace` comes before the file.
 */
export async function* readUploads(
  request: Request,
  isTaken: (name: string) => boolean,
): AsyncGenerator<{ name: string; part: MultipartPart }> {
  const taken: string[] = [];
  let exactName: string | undefined;
  let mayReplace = false;
  for await (const part of readMultipart(request)) {
    if (part.name === "name") exactName = await part.text();
    if (part.name === "replace") mayReplace = true;
    if (part.filename === undefined) continue;

    const name = exactName ?? part.filename;
    exactName = undefined;
    if (name === "") continue;
    if (!mayReplace && isTaken(name)) taken.push(name);
    else yield { name, part };
  }

  // Only at the end: a browser that is still sending would miss the response.
  if (taken.length > 0) {
    throw new HttpError(412, `Not uploaded, since the name is taken: ${taken.join(", ")}.`);
  }
}
