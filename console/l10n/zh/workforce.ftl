# The workforce pages' frame and shared parts.
workforce = 排班管理
planner = 排班工具
group-plan = 计划
group-follow = 跟踪
group-setup = 设置
group-mine = 我的
theme-light = 使用浅色主题
theme-dark = 使用深色主题
in-hours = { $n } 小时
more-below = 还有 { $count } 行
job-queued = 正在等待其他任务完成…
job-lost = 任务完成前服务器已重启，请重新开始。
job-cancelled = 任务已取消。
command = 等效命令
command-alone = 此命令可得到相同的结果：
command-with-files = 下载下方文件后，在其所在目录运行此命令，可得到相同的结果：
