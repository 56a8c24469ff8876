/** The explorer's page, at `/`. */

import { HttpError } from "../../../http/http-error.js";
import { type BufferedResponse, textResponse } from "../../../http/response.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import { PageFiles } from "./page-files.js";

const NOT_BUILT = `The explorer is not built. In a clone of the project:

  npm run explorer

and load this page again. Everything else here works without it.
`;
/** Tells the page that a node serves it, so there is a running cluster to show. */
const MARK = '<meta name="metalraft-node" content="yes" />';

export function pageRoutes(files = new PageFiles()): Route[] {
  const page = (): BufferedResponse => {
    const file = files.get("/");
    if (file === undefined) return textResponse(404, NOT_BUILT);
    const text = Buffer.from(file.body).toString("utf8");
    return { status: 200, headers: file.headers, body: text.replace("</head>", `${MARK}</head>`) };
  };
  const part = ({ target }: RequestContext): BufferedResponse => {
    const file = files.get(target.path);
    if (file === undefined) throw new HttpError(404, "not found", "the page has no such file: load it again", true);
    return { status: 200, ...file };
  };
  return [
    { name: "page", path: "/", access: "everybody", methods: { GET: page } },
    { name: "page", path: "/assets/", access: "everybody", methods: { GET: part } },
  ];
}
