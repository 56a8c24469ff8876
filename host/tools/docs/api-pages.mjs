/** A plugin of TypeDoc that sorts the exports into their groups, and folds the advanced ones away. */

import { Comment, CommentTag, Converter, PageEvent, ReflectionKind } from "typedoc";
import { ADVANCED, groupOf, listedExports } from "./export-groups.mjs";

/** Matches the attribute that opens the section of advanced exports. TypeDoc has no option to close it. */
const OPEN_SECTION = new RegExp(` open(?=><summary [^>]*data-key="section-${ADVANCED}")`, "g");

/** @param {import("typedoc").Application} application */
export function load(application) {
  application.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    const listed = listedExports();
    for (const { children = [], name } of project.getChildrenByKind(ReflectionKind.Module)) {
      for (const exported of children) {
        const text = groupOf(listed, name, exported.name) ?? ADVANCED;
        exported.comment ??= new Comment();
        exported.comment.blockTags.push(new CommentTag("@category", [{ kind: "text", text }]));
      }
    }
  });
  application.renderer.on(PageEvent.END, (page) => {
    if (page.contents !== undefined) page.contents = page.contents.replace(OPEN_SECTION, "");
  });
}
