# 首页。
title = 潮闸 Tidegate
lead = 服务已启动，请选择要打开的页面。
chat = 在线客服
chat-lead = 客户看到的页面：排队位置、预计等待时间和会话。
desk = 坐席工作台
desk-lead = 接待、回复、转接和话后处理。请使用启动时输出的链接登录。
wall = 实时大屏
wall-lead = 实时显示排队、服务水平和坐席状态，需要查看令牌。
api = 接口文档
api-lead = 用于集成和管理的 HTTP 接口。
language = English
