# The schedule, shift types and people's terms.

## Pages
schedule = 班表
shift-types = 班次类型
shift-types-lead = 班表可以使用的班次，以及对所有人生效的规则。
people = 人员
people-lead = 每个人的工时、可排班时间、休假和偏好。
settings-stale = 其他人已先修改了这些设置。请重新加载页面后再修改。

## Fields
name = 名称
remove = 移除
duplicate = 复制一份
no-limit = 不限
minutes = 分钟
paid = 计薪
from = 从
until = 到
days = 星期
day = 日期
week = 排班周
whole-week = 整周
person-name = 姓名
expected-time = 请输入时间，例如 09:30。
expected-length = 请输入小时数，例如 8:30 或 8.5，最多 24。
activity-break = 小休
activity-meal = 用餐
activity-training = 培训
activity-meeting = 会议
activity-leave = 休假
activity-other = 其他

## Shift types and rules
shift = 班次
add-type = 添加班次类型
length = 时长（小时）
length-hint = 含休息时间
earliest = 最早开始
latest = 最晚开始
every = 开始间隔（分钟）
agents-max = 每天最多人数
breaks = 休息
breaks-hint = 每次休息都安排在其时间窗内对服务影响最小的时刻。
add-break = 添加休息
break-earliest = 最早（上班后小时）
break-latest = 最晚（上班后小时）
rules = 规则
rules-lead = 自动生成的班表会遵守这些规则。手动修改可以违反规则，但会被标出。
rest = 班次间休息（小时）
shifts-a-week = 每周最多班次数
absence = 计划外缺勤（%）
absence-hint = 留空则使用“人力需求”中的损耗率。
absence-measured = 留空则使用实测值 { $share }。
same-start = 一周内上班时间相同
days-off-together = 休息日连休

## People
skills = 技能
find-person = 查找人员或技能
pick = 选择 { $name }
pick-all = 全选
pick-none = 取消选择
edit-people = 编辑 { $count } 人
remove-people = 移除 { $count } 人？
add-people = 添加人员
names = 姓名
names-hint = 每行一个，可直接粘贴表格中的一列。
no-people = 还没有人员
no-people-local = 没有人员名单时，班表会按需要的人数生成。
no-people-node = 请管理员在“设置”的“人员”中添加坐席。
not-scheduled = 不排班
hours-a-week = 每周工时
hours-from = 至少 { $min }
hours-to = 最多 { $max }
hours-between = { $min } 至 { $max }
day-off = { $day }休息
terms = 排班条件
terms-several = 这里显示第一个人的排班条件。你修改的项目会应用到全部 { $count } 人。
min-hours = 每周最少计薪工时
max-hours = 每周最多计薪工时
queues-hint = 每行一个。留空表示服务所有技能组。
is-scheduled = 参与排班
availability = 可排班时间
availability-hint = 班次必须在这些时间内。不填表示任何时间都可以。
add-availability = 添加时间
any-time = 不限
leave = 休假
add-leave = 添加休假
first-day = 开始日期
last-day = 结束日期
preferences = 偏好
preferences-hint = 在不影响人力覆盖时尽量满足。
preferred-types = 偏好的班次类型
preferred-days-off = 偏好的休息日
rotation = 轮班
rotation-hint = 每周一种班次类型，依次轮换。
add-turn = 添加一周
turn = 第 { $n } 周
rotation-from = 第 1 周中的任意一天

## Building a week
new-title = 生成班表
new-lead = 以最少的计薪工时排出达到目标的班次，生成后可以修改。
forecast = 预测
forecast-made = { $name }，生成于 { $time }
no-forecast = 还没有预测
no-forecast-lead = 生成班表需要至少七天的预测。
to-data = 从数据开始
forecast-short = 此预测不足一周，请生成至少七天的预测。
forecast-overlaps = 此预测中的每一周都与已有班表重叠。请生成更长的预测，或删除该班表。
replaces = 这一周已有班表。重新生成会替换草稿，已锁定的班次和今天及之前已发布的班次除外。
open-week = 打开班表
type-summary = { $name }：{ $length } 小时，{ $starts } 开始
rule-rest = 班次之间至少休息 { $hours } 小时
rule-shifts = 每周最多 { $count } 个班次
people-count = { $count } 人参与排班。
build = 生成班表
building = 正在生成班表

## A week
none-published = 还没有已发布的班表
none-published-lead = 排班员发布后，班表会显示在这里。
draft = 草稿
draft-changes = 草稿，{ $count } 处修改未发布
published = 已发布
published-at = 最近发布于 { $time }
new-week = 新建一周
workbook = 下载工作簿
span = 整周或单日
undo = 撤销
redo = 重做
grid = 按人员和日期排列的班次
grid-hint = 点击某一天可编辑，拖动班次可移动或对调。快捷键：方向键、Enter、Delete、L（锁定），以及 Ctrl+C、X、V、Z。
open-day = 按小时查看这一天
people-count-short = { $count } 人
short = 缺 { $hours } 小时
off = 休息
on-leave = 休假
gone = 已移除
locked = 已锁定
changed = 发布后有修改
tally = 夜班 { $nights } 个，周末班 { $weekends } 个。
cut = 选择一天后按 Ctrl+V，即可将班次移到那里。
copied-shift = 选择一天后按 Ctrl+V，即可将班次复制到那里。
nobody-works = 这一天没有班次。
on-queues = 接待
other-activities = 培训、会议及其他
command-build = 生成本周班表的等效命令
command-simulate = 模拟此班表的等效命令

## A shift
shift-type = 班次类型
start = 开始
end = 结束
automatic = 自动
activities = 休息与活动
activities-hint = 不接待客户的时间。不作修改时，它们会随班次一起移动。
add-activity = 添加活动
lock = 锁定此班次
lock-hint = 重新生成本周班表时保留。
add-shift = 添加班次
remove-shift = 移除班次

## Results
simulated-level = 模拟服务水平
target = 目标 { $seconds } 秒内 { $share }
simulated = 模拟值
was = 修改前 { $value }
paid-hours = 计薪工时
with-absence = 已计入 { $share } 缺勤
breaches = 违反的规则
coverage = 人力覆盖
coverage-lead = 各时段在岗接待的坐席数。
required = 需要
scheduled = 已排
expected = 扣除缺勤后
simulating = 正在模拟…
levels-lead = 用实际路由代码模拟 { $count } 次的平均值，每次修改后使用相同的客户。

## Publishing
publish = 发布
publish-title = 发布 { $week } 的班表？
publish-first = 坐席将在工作台和日历中看到自己的班次。
publish-again = 共有 { $count } 个人日发生变化。坐席将在工作台和日历中看到这些变化。
publish-below = 模拟服务水平为 { $level }，低于目标 { $target }。
accept-breaches = 仍然发布（有 { $count } 处违反规则）
published-now = 班表已发布。
build-again = 重新生成本周班表
see-published = 查看已发布的版本
discard = 放弃草稿
discard-title = 放弃草稿？
discard-lead = 上次发布之后的修改将丢失，已发布的班表保持不变。
withdraw = 撤回并删除
withdraw-title = 撤回本周班表？
withdraw-lead = 坐席将不再看到这些班次，本周也无法再统计遵时率。此操作无法撤销。
delete-title = 删除本周班表？
delete-lead = 其中的班次和你的修改都将丢失。此操作无法撤销。
