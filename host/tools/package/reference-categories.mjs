/** A plugin of TypeDoc that sorts the exports by their readers: authors of applications, authors of hosts, and old programs. */

import { Comment, CommentTag, Converter, ReflectionKind } from "typedoc";

/** The sources of what an application imports. */
const APPLICATION_SOURCES =
  /\/(host\/(boards|client|handler|machine|replica|server|wasm-machine)|sim\/simulate)\/|host\/(node\/errors|member\/roster|transport\/tls\/pem-input)/;
/** Old names that are plain re-exports, whose comments TypeDoc does not read. */
const OLD_ALIASES = /timefull/i;

/** @param {import("typedoc").DeclarationReflection} exported */
function categoryOf(exported) {
  const target = exported.isReference() ? exported.getTargetReflectionDeep() : exported;
  if (exported.isDeprecated() || target.isDeprecated() || OLD_ALIASES.test(exported.name)) return "Deprecated names";
  const file = target.isDeclaration() ? target.sources?.[0]?.fullFileName : undefined;
  return APPLICATION_SOURCES.test(file ?? "") ? "For applications" : "For hosts and their tests";
}

/** @param {import("typedoc").Application} application */
export function load(application) {
  application.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const exported of project.getChildrenByKind(ReflectionKind.Module).flatMap(({ children = [] }) => children)) {
      const tag = new CommentTag("@category", [{ kind: "text", text: categoryOf(exported) }]);
      exported.comment ??= new Comment();
      exported.comment.blockTags.push(tag);
    }
  });
}
