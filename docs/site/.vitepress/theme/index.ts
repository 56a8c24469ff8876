/** The default theme, with Mermaid's diagrams. */

import { type Theme, useData } from "vitepress";
import DefaultTheme from "vitepress/theme";
import { defineComponent, h, onMounted, ref, watch } from "vue";
import "./style.css";

let drawings = 0;

const Diagram = defineComponent(
  (props: { source: string }) => {
    const { isDark } = useData();
    const svg = ref("");
    const draw = async () => {
      const { default: mermaid } = await import("mermaid");
      mermaid.initialize({ startOnLoad: false, theme: isDark.value ? "dark" : "neutral" });
      svg.value = (await mermaid.render(`diagram-${drawings++}`, props.source)).svg;
    };
    onMounted(draw);
    watch([isDark, props], draw);
    return () => h("figure", { class: "diagram", innerHTML: svg.value });
  },
  { props: ["source"] },
);

export default {
  extends: DefaultTheme,
  enhanceApp: ({ app }) => void app.component("Diagram", Diagram),
} satisfies Theme;
