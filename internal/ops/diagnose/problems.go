package diagnose

import (
	"regexp"
	"slices"
	"strings"
)

// problemWords are the sentences of controlapi.Status.Judge. A status has them in English only, and
// may come from a member of another release, so they are recognised by their text.
var problemWords = []Words{
	{EN: "{0} is suspect", ZH: "{0} 疑似故障"},
	{EN: "{0} is degraded", ZH: "{0} 已降级"},
	{EN: "{0} is dead", ZH: "{0} 已故障"},
	{EN: "{0} does not answer", ZH: "{0} 没有响应"},
	{EN: "{0} has view {1}", ZH: "{0} 的集群视图不同（{1}）"},
	{EN: "{0} knows other pins", ZH: "{0} 的槽固定设置与其他节点不同"},
	{EN: "{0} has weight 0 because it fell silent and was replaced twice; it takes its slots back if it runs steadily for another {1} s (steady-after)",
		ZH: "{0} 两次失去响应并被接管，权重已降为 0；再稳定运行 {1} 秒后将收回它的槽"},
	{EN: "{0} cannot reach {1}", ZH: "{0} 无法连接 {1}"},
	{EN: "{0} slots have no owner", ZH: "{0} 个槽没有所属节点"},
	{EN: "{0} nodes are joining, {1} leaving; {2} slots of {3} are served, {4} wait for agreement; {5} changes run",
		ZH: "{0} 个节点正在加入，{1} 个正在退出；{3} 个槽中有 {2} 个在服务，{4} 个等待达成一致；{5} 项变更正在进行"},
}

// onlyStepsApart reports whether a change runs, and the only other problem is that members are at different steps of it.
func onlyStepsApart(problems []string) bool {
	others := slices.DeleteFunc(slices.Clone(problems), func(p string) bool { return strings.Contains(p, " has view ") })

	return len(others) == 1 && strings.HasSuffix(others[0], " changes run")
}

// placeholder finds {0} and its like after regexp.QuoteMeta.
var placeholder = regexp.MustCompile(`\\\{\d\\\}`)

// problemsOf joins the problems of a status into a sentence.
func problemsOf(problems []string) Words {
	var chinese []string
	for _, p := range problems {
		chinese = append(chinese, translateProblem(p))
	}
	return Words{EN: strings.Join(problems, "; ") + ".", ZH: strings.Join(chinese, "；") + "。"}
}

// translateProblem leaves a problem of a later release as it is.
func translateProblem(problem string) string {
	for _, w := range problemWords {
		pattern := regexp.MustCompile("^" + placeholder.ReplaceAllString(regexp.QuoteMeta(w.EN), `(\S*)`) + "$")
		found := pattern.FindStringSubmatch(problem)
		if found == nil {
			continue
		}
		var args []any
		for _, arg := range found[1:] {
			args = append(args, arg)
		}
		return w.With(args...).ZH
	}
	return problem
}
